// `triarch console` as a process, and its page in Chromium.
import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import axe from "axe-core";
import { chromium, type Browser, type Page } from "playwright-core";
import { tryCommand } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import { triarchProgram } from "../../tools/test/test-clusters.ts";
import { top } from "../support/cluster.ts";
import { startProgram } from "../support/command.ts";

export const patienceMs = 60_000;
/** They differ by 15 minutes, as the two ends of `ssh -L` may, and neither has daylight saving time. */
const zones = { browser: "Asia/Kolkata", console: "Asia/Kathmandu" };
const desktop = { width: 1280, height: 800 };
const phone = { width: 375, height: 740 };
/** With this variable, `inspect` saves screenshots into that folder. */
const screenshots = process.env["TRIARCH_SCREENSHOTS"];

const executablePath = (await tryCommand("sh", ["-c", "command -v chromium"], { platform })).stdout.trim();
export const needsChromium = executablePath === "" && "needs chromium";

export function launchBrowser(): Promise<Browser> {
  return chromium.launch({ executablePath });
}

export async function startConsole(args: readonly string[], cwd: string) {
  const program = startProgram(process.execPath, [triarchProgram(top), "console", "--no-open", ...args], {
    cwd,
    env: { TZ: zones.console },
  });
  await program.waitForOutput(/#link=\w+\n/, patienceMs);
  const stop = (): Promise<number> => {
    program.signal("SIGINT");
    return program.ended(patienceMs);
  };
  return { link: /http:\S+/.exec(program.output())?.[0] ?? "", pid: program.pid, stop };
}

/** A page in a new profile, with everything that it has received and every error that it has logged. */
export async function openPage(browser: Browser, link: string) {
  const page = await browser.newPage({ viewport: desktop, timezoneId: zones.browser });
  const seen = { frames: [] as string[], urls: [] as string[], errors: [] as string[], loads: 0 };
  page.setDefaultTimeout(patienceMs);
  page.on("websocket", (socket) => socket.on("framereceived", ({ payload }) => seen.frames.push(String(payload))));
  page.on("request", (request) => seen.urls.push(request.url()));
  page.on("pageerror", (error) => seen.errors.push(error.message));
  page.on("console", (message) => message.type() === "error" && seen.errors.push(message.text()));
  page.on("load", () => (seen.loads += 1));
  await page.goto(link);
  return { page, seen };
}

export async function go(page: Page, ...links: readonly string[]): Promise<void> {
  for (const name of links) await page.getByRole("navigation").getByRole("link", { name, exact: true }).click();
}

/** Completes the open dialog. @returns the command that it showed */
export async function confirm(page: Page, typed?: string): Promise<string> {
  const dialog = page.getByRole("dialog");
  const command = await dialog.locator(".command code").innerText();
  if (typed !== undefined) await dialog.getByLabel("to confirm").fill(typed);
  await dialog.getByRole("button", { name: "Confirm" }).click();
  await dialog.waitFor({ state: "detached" });
  return command;
}

export function untilJob(page: Page, text: string | RegExp): Promise<void> {
  return page.locator(".job").filter({ hasText: text }).waitFor();
}

/** Looks at the page in both themes and at a phone's width. @returns axe's serious findings, and any overflow */
export async function inspect(page: Page, name: string): Promise<string[]> {
  const findings: string[] = [];
  const shoot = async (variant: string): Promise<void> => {
    if (screenshots === undefined) return;
    await mkdir(screenshots, { recursive: true });
    await page.screenshot({ path: join(screenshots, `${name}-${variant}.png`), fullPage: true });
  };
  await page.locator(".loading").first().waitFor({ state: "detached" });
  if (!(await page.evaluate("'axe' in window"))) await page.evaluate(axe.source);
  for (const colorScheme of ["dark", "light"] as const) {
    await page.emulateMedia({ colorScheme });
    await page.locator(`html[data-theme=${colorScheme}]`).waitFor();
    const { violations } = await page.evaluate<axe.AxeResults>(
      "axe.run({ resultTypes: ['violations'], preload: false })",
    );
    for (const { id, impact, nodes } of violations)
      if (impact === "serious" || impact === "critical") findings.push(`${colorScheme}: ${id} at ${nodes[0]?.html}`);
    await shoot(colorScheme);
  }
  await page.setViewportSize(phone);
  if (await page.evaluate("document.documentElement.scrollWidth > innerWidth")) findings.push("wider than a phone");
  await shoot("phone");
  await page.setViewportSize(desktop);
  return findings;
}

/** Sends one message past the page's own checks, with its session. @returns the response */
export function sendDirectly(page: Page, message: object): Promise<unknown> {
  return page.evaluate(`new Promise((resolve) => {
    const socket = new WebSocket("ws://" + location.host + "/live", ["triarch-console", localStorage.session]);
    socket.onopen = () => socket.send(${JSON.stringify(JSON.stringify({ id: 1, ...message }))});
    socket.onmessage = ({ data }) => {
      if (JSON.parse(data).id === 1) resolve(JSON.parse(data), socket.close());
    };
  })`);
}
