// Installs this checkout as a user would, with the machine's own Node and npm.
import { mkdir, readdir, writeFile } from "node:fs/promises";
import { delimiter, dirname, join } from "node:path";
import { findKubectlVersion } from "../../tools/test/client-programs.ts";
import { must, top } from "../support/cluster.ts";
import { runProgram } from "../support/command.ts";

export interface InstallRoute {
  /** `git` installs the last commit, `tarball` the working tree. */
  readonly source: "tarball" | "git";
  readonly global: boolean;
}

/** Runs a program without the checkout's Node on PATH and without the variables of an enclosing npm script. */
export async function runAsUser(cwd: string, ...command: string[]): Promise<string> {
  const path = (process.env["PATH"] ?? "").split(delimiter).filter((folder) => !folder.includes("node_modules"));
  const kubectl = findKubectlVersion(top, "1.34");
  if (kubectl !== undefined) path.unshift(dirname(kubectl));
  const unset = ["npm_config_local_prefix", "npm_command"].flatMap((name) => ["-u", name]);
  const args = [...unset, `PATH=${path.join(delimiter)}`, ...command];
  return must(command.join(" "), await runProgram("env", args, { cwd, timeoutMs: 1_200_000 }));
}

/** Installs into the empty directory `folder`. @returns the path of the `triarch` command */
export async function installPackage(
  folder: string,
  route: InstallRoute = { source: "tarball", global: false },
): Promise<string> {
  await mkdir(folder, { recursive: true });
  await writeFile(join(folder, "package.json"), "{}");
  const spec = route.source === "git" ? `git+file://${top}` : await pack(folder);
  const scope = route.global ? ["--global", "--prefix", folder] : [];
  await runAsUser(folder, "npm", "install", "--prefer-offline", "--no-audit", "--loglevel=error", ...scope, spec);
  return join(folder, route.global ? "bin" : "node_modules/.bin", "triarch");
}

async function pack(folder: string): Promise<string> {
  await runAsUser(top, "npm", "pack", "--loglevel=error", "--pack-destination", folder);
  return join(folder, (await readdir(folder)).find((name) => name.endsWith(".tgz")) ?? "");
}
