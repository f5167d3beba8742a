// Carries out the schedule of faults, and reports each one.
import { setTimeout as delay } from "node:timers/promises";
import { assertDefined, BoundedMap } from "@triarch/base";
import type { FaultableWrite, WriteFault } from "@triarch/kube-apiserver";
import type { FaultSettings } from "../features.ts";
import type { FaultKind, InjectedFault } from "../index.ts";
import { intervalMs, type TimedFaultKind, writeFault } from "./fault-schedule.ts";
import type { ServerGroup } from "./server-group.ts";

/** Beyond this many pairs of a verb and a resource, the count of the oldest starts again. */
const countersMax = 10_000;

const writeFaults: Readonly<Record<WriteFault, readonly [FaultKind, string]>> = {
  conflict: ["conflict", "gets 409"],
  timeoutBeforeWrite: ["unknown-outcome", "is dropped, and gets 504"],
  timeoutAfterWrite: ["unknown-outcome", "is executed, and gets 504"],
};

export class FaultInjector implements Disposable {
  readonly #settings: FaultSettings;
  readonly #onFault: (fault: InjectedFault) => void;
  readonly #onFailure: (error: Error) => void;
  readonly #writeCounts = new BoundedMap<string, number>(countersMax);
  readonly #stopped = new AbortController();
  #servers: ServerGroup | undefined;

  constructor(settings: FaultSettings, onFault: (fault: InjectedFault) => void, onFailure: (error: Error) => void) {
    this.#settings = settings;
    this.#onFault = onFault;
    this.#onFailure = onFailure;
  }

  attach(servers: ServerGroup): void {
    this.#servers = servers;
  }

  /** The first write starts the timed faults, so that none disturbs the installation of CRDs and webhooks. */
  faultOf(write: FaultableWrite): WriteFault | undefined {
    if (this.#writeCounts.size === 0) this.#startTimedFaults();
    const subject = `${write.verb} ${write.resource}`;
    const ordinal = (this.#writeCounts.get(subject) ?? 0) + 1;
    this.#writeCounts.set(subject, ordinal);
    const fault = writeFault(this.#settings, write, ordinal);
    if (fault === undefined) return undefined;
    const [kind, effect] = writeFaults[fault];
    this.#report(kind, `${subject} #${ordinal}${write.object === "" ? "" : ` (${write.object})`} ${effect}`);
    return fault;
  }

  [Symbol.dispose](): void {
    this.#stopped.abort();
  }

  #startTimedFaults(): void {
    const servers = assertDefined(this.#servers, "writes come from attached servers");
    const onError = (error: Error): void => void (this.#stopped.signal.aborted || this.#onFailure(error));
    this.#repeat("failover", (report) => servers.failOver((name) => report(`the leader ${name} is killed`))).catch(
      onError,
    );
    this.#repeat("expired-watch", async (report) => {
      report("every watch gets 410");
      servers.expireWatches();
    }).catch(onError);
  }

  /** A fault waits for the recovery from the previous one of its kind. */
  async #repeat(kind: TimedFaultKind, inject: (report: (effect: string) => void) => Promise<void>): Promise<void> {
    const { seed, kinds } = this.#settings;
    if (!kinds.includes(kind)) return;
    const { signal } = this.#stopped;
    const startedMs = performance.now();
    let dueMs = 0;
    for (let ordinal = 1; ; ordinal++) {
      dueMs += intervalMs(seed, kind, ordinal);
      await delay(Math.max(0, startedMs + dueMs - performance.now()), undefined, { signal });
      await inject((effect) => this.#report(kind, `#${ordinal}, due at ${(dueMs / 1000).toFixed(1)} s: ${effect}`));
    }
  }

  #report(kind: FaultKind, message: string): void {
    this.#onFault({ time: new Date().toISOString(), kind, message });
  }
}
