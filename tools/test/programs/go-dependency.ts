// Builds a program of etcd or Kubernetes as a dependency of an empty module, which selects the versions that the
// program's own go.mod names.
import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { downloadModule, go, localReplacements } from "./go-module.ts";

export interface DependencyProgram {
  readonly module: string;
  readonly version: string;
  /** The folder of its main package. */
  readonly main: string;
  /** The published version of the modules that its repository holds in other folders. */
  readonly siblingVersion: string;
  readonly linkerFlags: readonly string[];
}

export interface BuildOptions {
  /** An empty folder for the module. */
  readonly scratch: string;
  readonly output: string;
  /** Go's `-gcflags`. Without them the program is optimized as a release is. */
  readonly compilerFlags?: string;
}

/** The release of etcd that triarch is compared with. */
export const etcdVersion = "3.7.5";

export function etcdProgram(module: string, main = "", version = etcdVersion): DependencyProgram {
  return {
    module: `go.etcd.io/etcd/${module}`,
    version: `v${version}`,
    main,
    siblingVersion: `v${version}`,
    linkerFlags: [],
  };
}

/** @param version such as `1.36.3` or `1.38.0-rc.0` */
export function kubernetesProgram(name: string, version: string): DependencyProgram {
  const minor = /^1\.(\d+)\.\d+(-(alpha|beta|rc)\.\d+)?$/.exec(version)?.[1];
  if (minor === undefined)
    throw new Error(`"${version}" is not a Kubernetes version: write it like 1.36.3 or 1.38.0-rc.0`);
  return {
    module: "k8s.io/kubernetes",
    version: `v${version}`,
    main: `cmd/${name}`,
    siblingVersion: `v0${version.slice(1)}`,
    linkerFlags: [`gitVersion=v${version}`, "gitMajor=1", `gitMinor=${minor}`].map(
      (setting) => `-X k8s.io/component-base/version.${setting}`,
    ),
  };
}

/** @param mainSource the Go source of another program to build instead, with the same dependencies */
export async function buildDependency(
  program: DependencyProgram,
  { scratch, output, compilerFlags }: BuildOptions,
  mainSource?: string,
): Promise<void> {
  const { module, version, main, siblingVersion, linkerFlags } = program;
  const siblings = await localReplacements(await downloadModule(`${module}@${version}`, scratch));
  const replacements = siblings.map((path) => `-replace=${path}=${path}@${siblingVersion}`);
  await go(scratch, "mod", "init", "peer");
  await go(scratch, "mod", "edit", `-require=${module}@${version}`, ...replacements);
  const mainPackage = mainSource === undefined ? join(module, main) : await addModule(scratch, mainSource);
  const flags = ["-mod=mod", "-trimpath", `-ldflags=-s -w ${linkerFlags.join(" ")}`];
  if (compilerFlags !== undefined) flags.push(`-gcflags=${compilerFlags}`);
  await go(scratch, "build", ...flags, "-o", output, mainPackage);
}

/**
 * Makes the source a dependency too. Imports in the main module would change the versions that Go selects, and Go
 * would then compile every package again.
 *
 * @returns its package path
 */
async function addModule(scratch: string, source: string): Promise<string> {
  const [path, folder] = ["triarch.invalid/program", join(scratch, "program")];
  await mkdir(folder);
  await writeFile(join(folder, "main.go"), source);
  await go(folder, "mod", "init", path);
  await go(scratch, "mod", "edit", `-require=${path}@v0.0.0`, `-replace=${path}=./program`);
  return path;
}
