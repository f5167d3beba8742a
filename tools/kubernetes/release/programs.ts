// The programs of one Kubernetes release, built from its Go modules and cached for all checkouts of a user.
import { existsSync } from "node:fs";
import { mkdir, mkdtempDisposable, readFile, rename, rm, writeFile } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { programsFolder } from "@triarch/test-support";
import {
  buildDependency,
  etcdProgram,
  etcdVersion,
  kubernetesProgram,
  type BuildOptions,
  type DependencyProgram,
} from "../../test/programs/go-dependency.ts";

/** These programs are compared for behaviour, not for speed, so they are compiled as quickly as possible. */
const compilerFlags = "all=-N -l -dwarf=false";
const lockPollMs = 2_000;

export interface ReleasePrograms {
  readonly apiServer: string;
  readonly etcd: string;
}

/** Builds the programs that the cache lacks. @param version such as `1.36.3` @returns their paths */
export async function buildRelease(version: string): Promise<ReleasePrograms> {
  const build = (program: DependencyProgram, path: string): Promise<string> =>
    cachedProgram(path, (folders) => buildDependency(program, { ...folders, compilerFlags }));
  return {
    apiServer: await build(kubernetesProgram("kube-apiserver", version), releasePath(version, "kube-apiserver")),
    etcd: await build(etcdProgram("server/v3"), join(programsFolder(), "releases", `etcd-${etcdVersion}`, "etcd")),
  };
}

export function releasePath(version: string, program: string): string {
  return join(programsFolder(), "releases", `kubernetes-${version}`, program);
}

/** Calls `build` unless `path` exists. If another process is building it, this one waits for the result. */
export async function cachedProgram(path: string, build: (folders: BuildOptions) => Promise<void>): Promise<string> {
  if (existsSync(path)) return path;
  await mkdir(dirname(path), { recursive: true });
  await using cleanup = new AsyncDisposableStack();
  cleanup.adopt(await lock(`${path}.lock`), (file) => rm(file, { force: true }));
  if (existsSync(path)) return path;
  process.stderr.write(`building ${path}\n`);
  const scratch = cleanup.use(await mkdtempDisposable(join(dirname(path), ".unfinished-"))).path;
  const output = join(scratch, basename(path));
  await build({ scratch, output });
  await rename(output, path);
  return path;
}

/** The lock only saves work. Two builds at once are safe, because each renames a finished file. */
async function lock(file: string): Promise<string> {
  for (let attempt = 0; ; attempt++) {
    try {
      await writeFile(file, String(process.pid), { flag: "wx" });
      return file;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "EEXIST") throw error;
    }
    await delay(lockPollMs);
    const holder = Number(await readFile(file, "utf8").catch(() => ""));
    if (!isRunning(holder)) await rm(file, { force: true });
    else if (attempt === 0) process.stderr.write(`waiting for process ${holder}, which holds ${file}\n`);
  }
}

function isRunning(pid: number): boolean {
  try {
    return pid > 0 && process.kill(pid, 0);
  } catch {
    return false;
  }
}
