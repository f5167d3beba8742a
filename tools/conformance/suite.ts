// Lists and runs the tests of an unmodified e2e.test. Starting it takes seconds of CPU, so each process runs a batch.
import { hash } from "node:crypto";
import { readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { runCommand, tryCommand } from "@triarch/machine";
import { escapeMarkup } from "@triarch/drill";

export interface Suite {
  readonly e2e: string;
  readonly kubectl: string;
  readonly kubeconfig: string;
  readonly folder: string;
  readonly capSeconds: number;
}

export interface Result {
  readonly name: string;
  readonly passed: boolean;
  readonly seconds: number;
  readonly logFile: string;
}

interface SpecReport {
  readonly ContainerHierarchyTexts: readonly string[];
  readonly LeafNodeText: string;
  readonly LeafNodeType: string;
  readonly State: string;
  readonly RunTime: number;
}

function commonFlags({ kubeconfig, kubectl }: Suite): string[] {
  // No wait for kube-system's pods: a test that timed out may have left one pending.
  return [
    `--kubeconfig=${kubeconfig}`,
    `--kubectl-path=${kubectl}`,
    "--provider=skeleton",
    "--minStartupPods=-1",
    "--disable-log-dump",
    "--ginkgo.no-color",
    "--ginkgo.silence-skips",
  ];
}

/** In a fixed but mixed order, so that heavy tests of one area do not run together. */
export async function listTests(suite: Suite): Promise<string[]> {
  const file = join(suite.folder, "specs.json");
  await runCommand(suite.e2e, [
    ...commonFlags(suite),
    "--ginkgo.dry-run",
    "--ginkgo.focus=\\[Conformance\\]",
    `--ginkgo.json-report=${file}`,
  ]);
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
    `--ginkgo.focus=${names.map((name) => name.replace(/[^\w\s-]/g, "\\$&")).join("|")}`,
    `--ginkgo.timeout=${limitSeconds}s`,
    "--ginkgo.grace-period=10s",
    "--ginkgo.v",
    `--ginkgo.json-report=${stem}.json`,
  ];
  const { stdout, stderr } = await tryCommand(suite.e2e, [...commonFlags(suite), ...flags], {
    timeoutMs: (limitSeconds + 120) * 1000,
  });
  const logFile = `${stem}.log`;
  await writeFile(logFile, stdout + stderr);
  const specs = await takeReport(`${stem}.json`).catch(() => undefined);
  return names.map((name) => {
    // A test that skips itself, or that a crash kept from reporting, has not passed.
    const { State, RunTime = 0 } = specs?.get(name) ?? {};
    return { name, logFile, passed: State === "passed", seconds: Math.round(RunTime / 1e9) };
  });
}

/** Reads a report by test name, and deletes it: it lists all of the program's thousands of tests. */
async function takeReport(file: string): Promise<ReadonlyMap<string, SpecReport>> {
  const [{ SpecReports }] = JSON.parse(await readFile(file, "utf8")) as [{ SpecReports: SpecReport[] }];
  await rm(file);
  const tests = SpecReports.filter((spec) => spec.LeafNodeType === "It");
  return new Map(tests.map((spec) => [[...spec.ContainerHierarchyTexts, spec.LeafNodeText].join(" "), spec]));
}

export function junitOf(results: readonly Result[], images: string): string {
  const cases = results.map(
    ({ name, passed, seconds, logFile }) =>
      `  <testcase name="${escapeMarkup(name)}" time="${seconds}">${passed ? "" : `<failure message="see ${escapeMarkup(logFile)}"/>`}</testcase>\n`,
  );
  const failures = results.filter(({ passed }) => !passed).length;
  return `<testsuite name="conformance, ${images} images" tests="${results.length}" failures="${failures}">\n${cases.join("")}</testsuite>\n`;
}
