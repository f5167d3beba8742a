// Lists and runs the tests of an unmodified e2e.test, each in its own process so that it has its own time limit.
import { hash } from "node:crypto";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { runCommand, tryCommand } from "@triarch/machine";
import { escapeMarkup } from "../../apps/triarch/src/drill/report-text.ts";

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
  const [{ SpecReports }] = JSON.parse(await readFile(file, "utf8")) as [{ SpecReports: SpecReport[] }];
  return SpecReports.filter((spec) => spec.LeafNodeType === "It" && spec.State === "passed")
    .map((spec) => [...spec.ContainerHierarchyTexts, spec.LeafNodeText].join(" "))
    .sort((a, b) => hash("sha1", a).localeCompare(hash("sha1", b)));
}

export async function runTest(suite: Suite, name: string): Promise<Result> {
  const startedAtMs = performance.now();
  const flags = [
    `--ginkgo.focus=${name.replace(/[^\w\s-]/g, "\\$&")}`,
    `--ginkgo.timeout=${suite.capSeconds}s`,
    "--ginkgo.grace-period=10s",
  ];
  const { stdout, stderr } = await tryCommand(suite.e2e, [...commonFlags(suite), ...flags], {
    timeoutMs: (suite.capSeconds + 60) * 1000,
  });
  const logFile = join(suite.folder, `${hash("sha1", name).slice(0, 8)}.log`);
  await writeFile(logFile, stdout + stderr);
  // A test that skips itself has not passed.
  return {
    name,
    logFile,
    passed: /SUCCESS! -- [1-9]/.test(stdout),
    seconds: Math.round((performance.now() - startedAtMs) / 1000),
  };
}

export function junitOf(results: readonly Result[], images: string): string {
  const cases = results.map(
    ({ name, passed, seconds, logFile }) =>
      `  <testcase name="${escapeMarkup(name)}" time="${seconds}">${passed ? "" : `<failure message="see ${escapeMarkup(logFile)}"/>`}</testcase>\n`,
  );
  const failures = results.filter(({ passed }) => !passed).length;
  return `<testsuite name="conformance, ${images} images" tests="${results.length}" failures="${failures}">\n${cases.join("")}</testsuite>\n`;
}
