// Builds the program of a Go module. `go install` rejects every module that has `replace` directives.
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { hasCommand, runCommand } from "@triarch/machine";

const timeoutMs = 3_600_000;

interface ModuleFile {
  readonly Replace?: readonly { readonly Old: { Path: string }; readonly New: { Version?: string } }[] | null;
}

/** @returns its read-only folder in Go's module cache */
export async function downloadModule(module: string, scratch: string): Promise<string> {
  if (!(await hasCommand("go"))) throw new Error("go is not on PATH: install Go 1.26 or later");
  await go(scratch, "mod", "download", module);
  return (await go(scratch, "list", "-m", "-f", "{{.Dir}}", module)).trim();
}

export async function buildModule(module: string, main: string, scratch: string, output: string): Promise<void> {
  const source = await downloadModule(module, scratch);
  for (const name of ["go.mod", "go.sum"]) await writeFile(join(scratch, name), await readFile(join(source, name)));
  const { Replace } = JSON.parse(await go(scratch, "mod", "edit", "-json")) as ModuleFile;
  // A module lacks the other folders of its repository. Their published versions are used instead.
  for (const { Old, New } of Replace ?? [])
    if (New.Version === undefined) await go(scratch, "mod", "edit", `-dropreplace=${Old.Path}`);
  const modules = ["-mod=mod", `-modfile=${join(scratch, "go.mod")}`];
  // Inlining and debug information cost more build time than the tests would get back.
  const cheaply = ["-trimpath", "-gcflags=all=-l -dwarf=false", "-ldflags=-s -w"];
  await go(source, "build", ...modules, ...cheaply, "-o", output, `./${main}`);
}

function go(cwd: string, ...args: readonly string[]): Promise<string> {
  return runCommand("go", args, { cwd, env: { CGO_ENABLED: "0", GOWORK: "off" }, timeoutMs });
}
