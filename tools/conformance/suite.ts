// Lists and runs the tests of an unmodified e2e.test. Starting it takes seconds of CPU, so each process runs a batch.
import { hash } from "node:crypto";
import { readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { runCommand, tryCommand } from "@triarch/machine";
import { escapeMarkup } from "@triarch/drill";
import { systemPlatform as platform } from "@triarch/platform";
import { guardMessage } from "./machine-guard.ts";

export interface Suite {
  readonly e2e: string;
  readonly kubectl: string;
  readonly kubeconfig: string;
  /** The command prefix of e2e.test. */
  readonly enter: readonly string[];
  readonly folder: string;
  readonly capSeconds: number;
  /** Further flags of e2e.test. */
  readonly flags: readonly string[];
}

export interface Result {
  readonly name: string;
  readonly outcome: "passed" | "failed" | "skipped" | "not run";
  /** Why the test failed, skipped itself or was not run. */
  readonly reason: string;
  readonly seconds: number;
  readonly logFile: string;
}

interface SpecReport {
  readonly ContainerHierarchyTexts: readonly string[];
  readonly LeafNodeText: string;
  readonly LeafNodeType: string;
  readonly State: string;
  readonly RunTime: number;
  readonly Failure?: { readonly Message: string };
}

const reasonLengthMax = 300;

function commonFlags({ kubeconfig, kubectl, flags }: Suite): string[] {
  // No wait for kube-system's pods: a test that timed out may have left one pending.
  return [
    `--kubeconfig=${kubeconfig}`,
    `--kubectl-path=${kubectl}`,
    "--provider=skeleton",
    "--minStartupPods=-1",
    "--disable-log-dump",
    "--ginkgo.no-color",
    "--ginkgo.silence-skips",
    ...flags,
  ];
}

/** In a fixed but mixed order, so that heavy tests of one area do not run together. */
export async function listTests(suite: Suite): Promise<string[]> {
  const file = join(suite.folder, "specs.json");
  // Without a focus, e2e.test leaves out every test with a [Feature:] tag.
  const flags = [...commonFlags(suite), "--ginkgo.focus=.", "--ginkgo.dry-run", `--ginkgo.json-report=${file}`];
  await runCommand("env", [...suite.enter, suite.e2e, ...flags], { timeoutMs: suite.capSeconds * 1000, platform });
  const specs = await takeReport(file);
  return [...specs.keys()]
    .filter((name) => specs.get(name)?.State === "passed")
    .sort((a, b) => hash("sha1", a).localeCompare(hash("sha1", b)));
}

/** Runs the tests one after another. They share a time limit of `capSeconds` for each. */
export async function runTests(suite: Suite, names: readonly string[]): Promise<Result[]> {
  const stem = join(suite.folder, hash("sha1", names.join()).slice(0, 8));
  const limitSeconds = suite.capSeconds * names.length;
  const flags = [
    `--ginkgo.focus=${names.map((name) => `${name.replace(/[^\w\s-]/g, "\\$&")}$`).join("|")}`,
    `--ginkgo.timeout=${limitSeconds}s`,
    "--ginkgo.grace-period=10s",
    "--ginkgo.v",
    `--ginkgo.json-report=${stem}.json`,
  ];
  const { stdout, stderr } = await tryCommand("env", [...suite.enter, suite.e2e, ...commonFlags(suite), ...flags], {
    timeoutMs: (limitSeconds + 120) * 1000,
    platform,
  });
  const logFile = `${stem}.log`;
  await writeFile(logFile, stdout + stderr);
  const specs = await takeReport(`${stem}.json`).catch(() => undefined);
  if (specs === undefined && names.length > 1) {
    // One test crashed the program, which must not fail the others.
    const results: Result[] = [];
    for (const name of names) results.push(...(await runTests(suite, [name])));
    return results;
  }
  return names.map((name) => {
    const spec = specs?.get(name);
    const [message, seconds] = [spec?.Failure?.Message ?? "", Math.round((spec?.RunTime ?? 0) / 1e9)];
    if (message.includes(guardMessage)) return { name, logFile, outcome: "not run", reason: guardMessage, seconds };
    const reason = message.replace(/\s+/g, " ").slice(0, reasonLengthMax);
    return { name, logFile, outcome: outcomeOf(spec), reason, seconds };
  });
}

/** A test that a crash or the batch's time limit kept from running has failed. One that skips itself says why. */
function outcomeOf(spec: SpecReport | undefined): Result["outcome"] {
  if (spec?.State === "passed") return "passed";
  return spec?.State === "skipped" && spec.Failure !== undefined ? "skipped" : "failed";
}

/** Reads a report by test name, and deletes it: it lists all of the program's thousands of tests. */
async function takeReport(file: string): Promise<ReadonlyMap<string, SpecReport>> {
  const [{ SpecReports }] = JSON.parse(await readFile(file, "utf8")) as [{ SpecReports: SpecReport[] }];
  await rm(file);
  const tests = SpecReports.filter((spec) => spec.LeafNodeType === "It");
  return new Map(tests.map((spec) => [nameOf(spec), spec]));
}

/** The text that Ginkgo matches a focus against, which omits the containers without a name. */
function nameOf({ ContainerHierarchyTexts, LeafNodeText }: SpecReport): string {
  return [...ContainerHierarchyTexts, LeafNodeText].filter((text) => text !== "").join(" ");
}

/** One line for each test: outcome, seconds, name, reason and log file, separated by tabs. */
export function tableOf(results: readonly Result[]): string {
  const rows = results.map(({ outcome, seconds, name, reason, logFile }) => [outcome, seconds, name, reason, logFile]);
  return rows.map((row) => `${row.join("\t")}\n`).join("");
}

/** The tests that passed in an earlier run's table. */
export function passedIn(table: string): Result[] {
  return table.split("\n").flatMap((line) => {
    const [outcome, seconds, name = "", , logFile = ""] = line.split("\t");
    return outcome === "passed" ? [{ name, outcome, reason: "", seconds: Number(seconds), logFile }] : [];
  });
}

export function junitOf(results: readonly Result[], images: string): string {
  const detail = ({ outcome, reason, logFile }: Result): string => {
    if (outcome === "passed") return "";
    if (outcome === "failed") return `<failure message="see ${escapeMarkup(logFile)}"/>`;
    return `<skipped message="${escapeMarkup(reason)}"/>`;
  };
  const cases = results.map(
    (result) =>
      `  <testcase name="${escapeMarkup(result.name)}" time="${result.seconds}">${detail(result)}</testcase>\n`,
  );
  const failures = results.filter(({ outcome }) => outcome === "failed").length;
  return `<testsuite name="conformance, ${images} images" tests="${results.length}" failures="${failures}">\n${cases.join("")}</testsuite>\n`;
}
