// The built page in Chromium, against one API server. `console.long.ts` has the operations, on three servers.
import { readFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import t from "tap";
import type { Pod } from "@triarch/apimachinery";
import { seededRng, systemClock } from "@triarch/base";
import { kubeClientFromFile, resourceRefs } from "@triarch/client";
import { systemPlatform as platform } from "@triarch/platform";
import { startTestApiServer } from "../../apps/triarch/src/testing/index.ts";
import { top } from "../support/cluster.ts";
import { go, inspect, launchBrowser, needsChromium, openPage, startConsole } from "./browser.ts";

const timeout = 300_000;

t.setTimeout(timeout);
t.test("every view loads, and a table follows the API", { timeout, skip: needsChromium }, async (t) => {
  await using cleanup = new AsyncDisposableStack();
  const server = cleanup.adopt(await startTestApiServer(), (started) => started.stop());
  const parts = { clock: systemClock, rng: seededRng(1), userAgent: "test" };
  const client = cleanup.adopt(await kubeClientFromFile(server.kubeconfigFile, parts, { platform }), (opened) =>
    opened.close(),
  );
  const running = await startConsole(["--kubeconfig", server.kubeconfigFile], tmpdir());
  cleanup.defer(async () => void (await running.stop()));
  const browser = cleanup.adopt(await launchBrowser(), (launched) => launched.close());
  const { page, seen } = await openPage(browser, running.link);

  const views = [
    ["Overview", "The cluster is serving."],
    ["Forecast", "this needs an administrator's access"],
    ["Drills", "kill the Raft leader"],
    ["Backups", "this needs an administrator's access"],
    ["Hosts", "No host has reported yet."],
    ["Workloads", "No node has joined yet."],
    ["Pods", "There are no pods here."],
  ] as const;
  for (const [view, text] of views) {
    await go(page, view);
    await page.getByText(text).waitFor();
  }
  const spec = { containers: [{ name: "web", image: "web" }] };
  await client.create<Pod>(resourceRefs.pods, { metadata: { namespace: "default", name: "web" }, spec });
  await page.getByRole("row", { name: /web.*Pending/ }).waitFor();
  t.same([await inspect(page, "one-server"), seen.errors, seen.loads], [[], [], 1]);
  const size = gzipSync(await readFile(join(top, "dist/console-page.js"))).length;
  t.ok(size <= 300_000, `the script has ${size} bytes when compressed`);
});
