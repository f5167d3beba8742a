// The folder for KUBEBUILDER_ASSETS. Its name is a hash of its programs, so a folder never changes under a running suite.
import { hash, randomUUID } from "node:crypto";
import { accessSync, constants, readlinkSync, statSync } from "node:fs";
import { mkdir, rename, symlink, writeFile } from "node:fs/promises";
import { delimiter, join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import type { Features } from "../features.ts";

const programs = {
  "kube-apiserver": import.meta.url.endsWith(".ts") ? "./envtest-apiserver.ts" : "./envtest-apiserver.js",
  etcd: import.meta.url.endsWith(".ts") ? "./envtest-etcd.ts" : "./envtest-etcd.js",
};

/** The first argument of both programs, as JSON. */
export interface AssetSettings extends Features {
  readonly logFile: string;
}

export function logFileIn(folder: string): string {
  return join(folder, "triarch.log");
}

/** @param cache also holds Node's compile cache @returns the folder's absolute path */
export async function writeAssets(cache: string, features: Features, searchPath: string): Promise<string> {
  const kubectl = findKubectl(searchPath);
  const scriptsFor = (folder: string): readonly (readonly [string, string])[] =>
    Object.entries(programs).map(([name, program]) => {
      const settings = { ...features, logFile: logFileIn(folder) };
      return [name, script(name, fileURLToPath(new URL(program, import.meta.url)), resolve(cache), settings)];
    });
  const folder = resolve(cache, "envtest", hash("sha256", JSON.stringify([scriptsFor(""), kubectl])).slice(0, 12));
  await mkdir(folder, { recursive: true });
  for (const [name, content] of scriptsFor(folder))
    await replace(join(folder, name), (path) => writeFile(path, content, { mode: 0o755 }));
  if (kubectl !== undefined) await replace(join(folder, "kubectl"), (path) => symlink(kubectl, path));
  return folder;
}

/** envtest runs each program with --help before it starts it, so the shell answers that without starting Node. */
function script(name: string, program: string, cache: string, settings: AssetSettings): string {
  const help = `${name} of triarch, for envtest. A flag that it does not support is an error in ${settings.logFile}`;
  const command = [process.execPath, "--disable-warning=ExperimentalWarning", program, JSON.stringify(settings)];
  return `#!/bin/sh
# Written by \`triarch envtest\`.
if [ "$1" = --help ]; then printf '%s\\n' ${quote(help)}; exit; fi
unset NODE_OPTIONS
export NODE_COMPILE_CACHE=${quote(cache)}
exec ${command.map(quote).join(" ")} "$@"
`;
}

function quote(word: string): string {
  return `'${word.replaceAll("'", `'\\''`)}'`;
}

async function replace(path: string, create: (temporary: string) => Promise<void>): Promise<void> {
  const temporary = `${path}.${randomUUID()}`;
  await create(temporary);
  await rename(temporary, path);
}

/** The link of an earlier folder on PATH is resolved. Other links are not: version managers dispatch on their name. */
function findKubectl(searchPath: string): string | undefined {
  const folder = searchPath.split(delimiter).find((candidate) => isExecutable(resolve(candidate, "kubectl")));
  if (folder === undefined) return undefined;
  const kubectl = resolve(folder, "kubectl");
  return /\/envtest\/[\da-f]{12}\/kubectl$/.test(kubectl) ? readlinkSync(kubectl) : kubectl;
}

function isExecutable(file: string): boolean {
  try {
    accessSync(file, constants.X_OK);
    return statSync(file).isFile();
  } catch {
    return false;
  }
}
