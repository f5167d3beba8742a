// Builds the program of a Go module. `go install` rejects every module that has `replace` directives.
import { mkdir, readFile, rm, writeFile } from "node:fs/promises";
import { basename, join } from "node:path";
import { hasCommand, runCommand } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import type { GoProgram } from "./pins.ts";

const timeoutMs = 3_600_000;
const environment = { CGO_ENABLED: "0", GOWORK: "off" };

interface ModuleFile {
  readonly Replace?: readonly { readonly Old: { Path: string }; readonly New: { Version?: string } }[] | null;
}

/** @returns its read-only folder in Go's module cache */
export async function downloadModule(module: string, scratch: string): Promise<string> {
  if (!(await hasCommand("go", { platform }))) throw new Error("go is not on PATH: install Go 1.27 or later");
  await go(scratch, "mod", "download", module);
  return (await go(scratch, "list", "-m", "-f", "{{.Dir}}", module)).trim();
}

/** Copies a file or folder of a module. The copy is writable, so that it can be removed. */
export async function copyFromModule(source: string, target: string): Promise<void> {
  await runCommand("cp", ["-R", source, target], { platform });
  await runCommand("chmod", ["-R", "u+w", target], { platform });
}

export async function buildModule(program: GoProgram, scratch: string, output: string): Promise<void> {
  const { module, main, replace = [], omit = [], usesCgo = false } = program;
  const source = await withEmptyPackages(await downloadModule(module, scratch), omit, scratch);
  for (const name of ["go.mod", "go.sum"]) await writeFile(join(scratch, name), await readFile(join(source, name)));
  // A module lacks the other folders of its repository. Their published versions are used instead.
  for (const path of await localReplacements(scratch)) await go(scratch, "mod", "edit", `-dropreplace=${path}`);
  for (const dependency of replace)
    await go(scratch, "mod", "edit", `-replace=${dependency.split("@")[0]}=${dependency}`);
  const modules = ["-mod=mod", `-modfile=${join(scratch, "go.mod")}`];
  // Inlining and debug information cost more build time than the tests would get back.
  const cheaply = ["-trimpath", "-gcflags=all=-l -dwarf=false", "-ldflags=-s -w"];
  const env = { ...environment, CGO_ENABLED: usesCgo ? "1" : "0" };
  await runCommand("go", ["build", ...modules, ...cheaply, "-o", output, `./${main}`], {
    cwd: source,
    env,
    timeoutMs,
    platform,
  });
}

/** The modules that the go.mod in `folder` replaces with folders. */
export async function localReplacements(folder: string): Promise<string[]> {
  const { Replace } = JSON.parse(await go(folder, "mod", "edit", "-json")) as ModuleFile;
  return (Replace ?? []).filter(({ New }) => New.Version === undefined).map(({ Old }) => Old.Path);
}

/** @returns the folder to build in */
async function withEmptyPackages(source: string, folders: readonly string[], scratch: string): Promise<string> {
  if (folders.length === 0) return source;
  const copy = join(scratch, ".source");
  await copyFromModule(source, copy);
  for (const folder of folders) {
    await rm(join(copy, folder), { recursive: true });
    await mkdir(join(copy, folder));
    await writeFile(join(copy, folder, "empty.go"), `package ${basename(folder)}\n`);
  }
  return copy;
}

export function go(cwd: string, ...args: readonly string[]): Promise<string> {
  return runCommand("go", args, { cwd, env: environment, timeoutMs, platform });
}
