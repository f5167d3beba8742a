// Work on paths that pods name, any of which may hang. Node has four threads for all file calls, and a call that hangs
// never gives its thread back. So such work runs in child processes, and only its own pod waits for it.
//
// 1. A step that takes longer than the patience fails its caller, and its work begins no further step.
// 2. Work counts as in flight until its last step has returned, however long ago its caller has left.
// 3. A namespace gets no more once it has as much in flight as is free, so it can take at most half of what others leave.
import type { Clock, Timers } from "@triarch/base";
import { mountIdByName } from "@triarch/machine";
import type { Platform } from "@triarch/platform";
import { ConfigError } from "../../containers/config-source.ts";
import { FileSession } from "./file-session.ts";
import { HelperPool } from "./helper-pool.ts";
import { HungPaths, type Attempt } from "./hung-paths.ts";

const patienceMs = 10_000;
const inFlightMax = 512;

export interface PathUse extends Attempt {
  /** Of the pod. Absent for the node's own work. */
  readonly namespace?: string | undefined;
  /** Ends the work at its next file call. */
  readonly signal?: AbortSignal | undefined;
  /** For a step that is known to be slow. */
  readonly patienceMs?: number | undefined;
}

export interface PathRunner {
  /** @param work must touch the path only through the platform that it is given. @throws HungPathError */
  run<T>(use: PathUse, work: (platform: Platform) => Promise<T>): Promise<T>;
}

export class HungPathError extends ConfigError {}

export interface IsolatedFilesOptions {
  readonly clock: Clock;
  readonly timers: Timers;
  /** Smaller bounds, for tests. */
  readonly inFlightMax?: number;
  readonly threadsPerHelper?: number;
}

export class IsolatedFiles implements PathRunner {
  readonly #platform: Platform;
  readonly #options: IsolatedFilesOptions;
  readonly #helpers: HelperPool;
  readonly #hungPaths: HungPaths;
  readonly #inFlight = new Set<{ readonly namespace: string | undefined }>();

  constructor(platform: Platform, options: IsolatedFilesOptions) {
    this.#platform = platform;
    this.#options = options;
    this.#helpers = new HelperPool(platform, options.timers, options.threadsPerHelper);
    this.#hungPaths = new HungPaths(options.clock, (path) => mountIdByName(path, { platform }).catch(() => undefined));
  }

  async run<T>(use: PathUse, work: (platform: Platform) => Promise<T>): Promise<T> {
    const { path, namespace, signal } = use;
    if (!(await this.#hungPaths.admits(path))) throw notResponding(path);
    signal?.throwIfAborted();
    this.#requireRoom(use);
    const overdue = Promise.withResolvers<never>();
    const waitMs = Math.max(use.patienceMs ?? patienceMs, this.#hungPaths.patienceMs(use));
    let ended = (): void => this.#hungPaths.responded(use);
    const onOverdue = (): void => {
      ended = this.#hungPaths.overdue(use, waitMs);
      overdue.reject(notResponding(path)); // I1
    };
    const { timers } = this.#options;
    const session = new FileSession(this.#platform, { timers, helpers: this.#helpers, patienceMs: waitMs, onOverdue });
    const cancel = (): void => session.cancel(patienceMs);
    const entry = { namespace };
    const perform = async (): Promise<T> => {
      try {
        return await work(session.platform);
      } finally {
        signal?.removeEventListener("abort", cancel);
        session.close();
        this.#inFlight.delete(entry); // I2
        ended();
      }
    };
    signal?.addEventListener("abort", cancel, { once: true });
    this.#inFlight.add(entry);
    return Promise.race([perform(), overdue.promise]);
  }

  close(): void {
    this.#helpers.close();
  }

  /** I3 */
  #requireRoom({ path, namespace }: PathUse): void {
    const held = [...this.#inFlight].filter((entry) => entry.namespace === namespace).length;
    if (held < (this.#options.inFlightMax ?? inFlightMax) - this.#inFlight.size) return;
    throw new HungPathError(
      `${path} was not tried, because too many other volumes of this node do not respond; check their disks and servers`,
    );
  }
}

/** For paths that only the kubelet writes, and for a node that mounts nothing. */
export function directRunner(platform: Platform): PathRunner {
  return { run: (_use, work) => work(platform) };
}

function notResponding(path: string): HungPathError {
  return new HungPathError(`${path} does not respond; check the disk or the server behind it`);
}
