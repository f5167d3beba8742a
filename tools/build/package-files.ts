// What the package carries beside JavaScript: types of `triarch/testing`, and licences of bundled dependencies.
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import ts from "typescript";
import { testingEntry } from "./entries.ts";

export function writeDeclarations(top: string): void {
  const { outputText, diagnostics = [] } = ts.transpileDeclaration(readFileSync(join(top, testingEntry), "utf8"), {});
  const [problem] = diagnostics;
  if (problem !== undefined)
    throw new Error(`${testingEntry}: ${ts.flattenDiagnosticMessageText(problem.messageText, "\n")}`);
  writeFileSync(join(top, "dist/testing.d.ts"), outputText);
}

/** @param inputs the bundled files, relative to `top` */
export function writeLicenses(top: string, inputs: readonly string[]): void {
  const folders = new Set(inputs.flatMap((file) => /^.*node_modules\/(?:@[^/]+\/)?[^/]+/.exec(file)?.[0] ?? []));
  const notices = [...folders].sort().map((folder) => noticeOf(join(top, folder)));
  writeFileSync(join(top, "dist/THIRD-PARTY-LICENSES.txt"), notices.join("\n\n"));
}

function noticeOf(folder: string): string {
  const read = (name: string): string => readFileSync(join(folder, name), "utf8");
  const { name, version, license } = JSON.parse(read("package.json")) as {
    name: string;
    version: string;
    license?: string;
  };
  const files = readdirSync(folder, { withFileTypes: true }).filter(
    (entry) => entry.isFile() && /^(licen[cs]e|notice|copying)/i.test(entry.name),
  );
  return [`==== ${name} ${version} ${license ?? ""}`, ...files.map((file) => read(file.name))].join("\n\n");
}
