// A pool on a small disk of its own, in a mount namespace of the test file's own.
import { execFileSync, spawn, spawnSync } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Test } from "tap";
import { systemPlatform as platform } from "@triarch/platform";
import { waitFor } from "@triarch/test-support";
import { capture, createData, Pool, pooledHome, publish, whilePaused, type Home } from "../../src/index.ts";

export const { signal } = new AbortController();
export const freezerRoot = ["/sys/fs/cgroup", "/sys/fs/cgroup/unified"].find((folder) =>
  existsSync(`${folder}/cgroup.controllers`),
)!;

/** Runs the file again in its namespace. @returns the reason to skip, or false */
export function isolate(file: string): string | false {
  const hasPrograms =
    spawnSync("sh", ["-c", "for p in mkfs.xfs bwrap rsync setfattr; do command -v $p || exit; done"]).status === 0;
  if (process.getuid?.() !== 0 || !existsSync("/dev/loop-control") || !hasPrograms || freezerRoot === undefined)
    return "needs root, loop devices, cgroup v2, xfsprogs, bubblewrap, rsync and attr";
  if (process.argv[2] === "isolated") return false;
  const args = ["--mount", "--propagation", "private", process.execPath, file, "isolated"];
  process.exit(spawnSync("unshare", args, { stdio: "inherit" }).status ?? 1);
}

export function sh(text: string, ...args: string[]): string {
  return execFileSync("bash", ["--norc", "-euc", text, "bash", ...args], {
    encoding: "latin1",
    maxBuffer: 2 ** 28,
  }).trim();
}

/** Everything that a copy must keep, as text. */
export function describeTree(folder: string): string {
  return sh(
    `cd "$1"; export LC_ALL=C
    find . ! -type s -printf '%p %y %m %U:%G %T@ %l\\n' | sort
    find . -type f -print0 | sort -z | xargs -0 -r md5sum
    find . ! -type d ! -type s -printf '%i %p\\n' | sort -k2 | awk '{ if ($1 in first) print "linked", first[$1], $2; else first[$1] = $2 }'
    tar -c --sort=name --xattrs --xattrs-include='*' --acls --warning=none . | tar -tvv --xattrs --acls | grep -a '^ *[xa]:' || true`,
    folder,
  );
}

export class TestPool {
  readonly root: string;
  readonly pool: Pool;
  readonly #t: Test;

  constructor(t: Test, diskGibi: number) {
    this.#t = t;
    const folder = mkdtempSync(join(tmpdir(), "triarch-pool-"));
    sh(
      'truncate -s "$2"G "$1/disk"; mkfs.ext4 -q -m 0 "$1/disk"; mkdir "$1/root"; mount -o loop "$1/disk" "$1/root"',
      folder,
      `${diskGibi}`,
    );
    this.root = join(folder, "root");
    this.pool = new Pool(platform, { root: this.root, reserveBytesOf: () => 2 ** 28 });
    t.teardown(() => {
      sh('umount --lazy "$1"', this.root);
      rmSync(folder, { recursive: true });
    });
  }

  static async create(t: Test, diskGibi = 4): Promise<TestPool> {
    const made = new TestPool(t, diskGibi);
    made.pool.demand = { promisedBytes: 0, usedBytes: 0, isOpenEnded: true };
    await made.pool.create();
    await made.pool.balance();
    return made;
  }

  async addVolume(name: string): Promise<Home> {
    const home = pooledHome(this.root, name, `${name}.1`);
    await createData(platform, home, signal);
    await this.pool.quotas?.claim(home.data);
    await publish(platform, home, signal);
    return home;
  }

  /** Starts a stand-in for a pod. @returns its cgroup, and a function that kills it */
  startPod(command: readonly string[]): { readonly cgroup: string; readonly kill: () => Promise<void> } {
    const cgroup = join(freezerRoot, `triarch-test-${process.pid}-${platform.random.int(1e9)}`);
    mkdirSync(cgroup);
    spawn("sh", ["-c", 'echo $$ > "$0/cgroup.procs"; exec "$@"', cgroup, ...command], { stdio: "ignore" });
    const kill = async (): Promise<void> => {
      if (!existsSync(cgroup)) return;
      const text = 'xargs -r kill -9 < "$0/cgroup.procs"; rmdir "$0"';
      await waitFor(async () => spawnSync("sh", ["-c", text, cgroup]).status === 0);
    };
    this.#t.teardown(kill);
    return { cgroup, kill };
  }

  /** As a reboot does, after `xfs_io -c shutdown` has dropped all that was not on the disk. */
  async remount(): Promise<void> {
    const text = 'umount "$0" || ! grep -q " $0 " /proc/self/mountinfo';
    await waitFor(async () => spawnSync("sh", ["-c", text, this.pool.folder]).status === 0);
    await this.pool.balance();
  }
}

/** @param during runs at the end of the pause. @returns the new point's time, or undefined if nothing has changed */
export async function capturePoint(
  volumes: readonly { readonly home: Home; readonly previousAtMs: number | undefined }[],
  cgroups: readonly string[],
  during: () => void = () => undefined,
): Promise<number | undefined> {
  const freezers = { root: freezerRoot, folders: cgroups };
  const whileStill = (work: (signal: AbortSignal) => Promise<unknown>) =>
    whilePaused(platform, freezers, (paused) => work(paused).then(during), { signal, limitMs: 60_000 });
  const result = await capture(platform, { volumes, whileStill, signal });
  return result.kind === "captured" ? result.atMs : undefined;
}
