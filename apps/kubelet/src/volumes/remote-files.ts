// File calls on a file system that may hang, such as NFS without its server. Such a call blocks one of the four threads
// that run all of Node's file calls, and cannot be cancelled. So a child process tries the file system first, and only
// two calls run at a time. Servers that tenants choose get one of the two, so that they cannot block other volumes.
import type { Timers } from "@triarch/base";
import { tryCommand } from "@triarch/machine/internal";
import type { Platform } from "@triarch/platform";
import { ConfigError } from "../containers/config-source.ts";

/** Runs a file call, or a short series of them. */
export type FileCallRunner = <T>(call: () => Promise<T>) => Promise<T>;

/** Who chose the server of a remote volume. */
export type RemoteOwner = "administrator" | "tenant";

const callsInFlightMax = 2;
const tenantCallsInFlightMax = 1;
const patienceMs = 20_000;

export class RemoteFiles {
  readonly #platform: Platform;
  readonly #timers: Timers;
  readonly #runners: Readonly<Record<RemoteOwner, FileCallRunner>>;

  constructor(platform: Platform, timers: Timers) {
    this.#platform = platform;
    const [all, tenants] = [limited(callsInFlightMax, timers), limited(tenantCallsInFlightMax, timers)];
    this.#timers = timers;
    this.#runners = { administrator: all, tenant: (call) => tenants(() => all(call)) };
  }

  /** @returns the runner for calls below the path. @throws ConfigError if the path is missing or does not respond */
  async open(path: string, owner: RemoteOwner): Promise<FileCallRunner> {
    const late = Promise.withResolvers<undefined>();
    // A process that waits for a disk cannot be killed, so its end is not awaited.
    const timer = this.#timers.after(patienceMs, () => late.resolve(undefined));
    const result = await Promise.race([
      tryCommand("stat", ["-f", "--", path], { timeoutMs: patienceMs, platform: this.#platform }),
      late.promise,
    ]);
    timer.cancel();
    if (result?.exitCode === 0) return this.#runners[owner];
    const reason = result?.stderr.trim() ?? `no response within ${patienceMs / 1000} s`;
    throw new ConfigError(`the volume at ${path} is not accessible: ${reason}`);
  }
}

/** A call beyond the limit waits at most `patienceMs`. A pod has at most one. */
function limited(inFlightMax: number, timers: Timers): FileCallRunner {
  const waiting = new Set<() => void>();
  let inFlight = 0;
  const turn = (): Promise<void> => {
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    const begin = (): void => {
      waiting.delete(begin);
      timer.cancel();
      resolve();
    };
    const timer = timers.after(patienceMs, () => {
      waiting.delete(begin);
      reject(new ConfigError("other network volumes of this node do not respond; check their servers"));
    });
    waiting.add(begin);
    return promise;
  };
  return async (call) => {
    if (inFlight < inFlightMax) inFlight += 1;
    else await turn();
    try {
      return await call();
    } finally {
      const [next] = waiting;
      if (next === undefined) inFlight -= 1;
      else next();
    }
  };
}
