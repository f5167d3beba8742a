// Pauses pods with the freezer of cgroup v2, which does not hold up a SIGKILL. A process of its own freezes and thaws them,
// so the pause ends in time even if this one dies or hangs. It needs no disk once it is ready.
import { once } from "node:events";
import { join } from "node:path";
import { commandPath } from "@triarch/machine";
import type { Platform } from "@triarch/platform";
import { VolumeError } from "../programs/volume-error.ts";
import { stampTickMs } from "./point-builder.ts";

export const pauseMsMax = 3_000;

export interface Freezers {
  /** The root of the hierarchy, and the pods' cgroups in it. */
  readonly root: string;
  readonly folders: readonly string[];
}

/** It leaves the caller's cgroup, because systemd kills all of a service that has died. */
const pauserScript = `
trap '' HUP INT TERM PIPE
root=$1 seconds=$2
shift 2
freeze() { for folder in "\${@:2}"; do echo "$1" > "$folder/cgroup.freeze"; done; }
echo $$ > "$root/cgroup.procs"
freeze 0 "$@"
echo
read -r _ || exit 2
freeze 1 "$@"
read -r -t "$seconds" _
released=$?
freeze 0 "$@"
exit $(( released != 0 ))`;

/**
 * Runs `work` while no process of the cgroups runs.
 * @returns the length of the pause. @throws VolumeError "noPoint" unless it has lasted from before `work` until after it
 */
export async function whilePaused(
  platform: Platform,
  { root, folders }: Freezers,
  work: (signal: AbortSignal) => Promise<unknown>,
  { signal, limitMs = pauseMsMax }: { readonly signal: AbortSignal; readonly limitMs?: number | undefined },
): Promise<number> {
  const { clock, timers, files } = platform;
  const pauser = platform.programs.spawn(
    "bash",
    ["--norc", "-c", pauserScript, "bash", root, String(limitMs / 1_000), ...folders],
    {
      stdio: ["pipe", "pipe", "ignore"],
      env: { PATH: commandPath({ platform }), LC_ALL: "C" },
      detached: true,
    },
  );
  pauser.stdin.on("error", () => undefined);
  const ended = new AbortController();
  const exit = once(pauser, "exit").finally(() =>
    ended.abort(new VolumeError("noPoint", `it could not be captured in a pause of ${limitMs / 1_000} s`)),
  );
  exit.catch(() => undefined);
  const during = AbortSignal.any([signal, ended.signal]);
  const isFrozen = (): boolean =>
    folders.every((folder) => /^frozen 1$/m.test(files.readFileSync(join(folder, "cgroup.events"), "utf8")));
  try {
    await once(pauser.stdout, "data", { signal: during });
    const startedMs = clock.monotonicMs();
    pauser.stdin.write("\n");
    while (!isFrozen()) await timers.sleep(1, { signal: during });
    await Promise.all([work(during), timers.sleep(stampTickMs)]);
    if (!isFrozen()) throw new VolumeError("noPoint", "another program has resumed its pods");
    pauser.stdin.write("\n");
    const [code] = (await exit) as [number | null];
    if (code !== 0) during.throwIfAborted();
    return clock.monotonicMs() - startedMs;
  } catch (error) {
    during.throwIfAborted();
    if ((error as NodeJS.ErrnoException).code !== "ENOENT") throw error;
    throw new VolumeError("noPoint", "one of its pods has ended during the pause", { cause: error });
  } finally {
    pauser.stdin.end();
    // Only a SIGKILL keeps it from thawing them.
    await exit.catch(() => undefined);
    if (pauser.signalCode !== null)
      for (const folder of folders) await files.writeFile(join(folder, "cgroup.freeze"), "0").catch(() => undefined);
  }
}
