// Watchers that record their responses and resume on another member after every broken connection.
import { utf8Text } from "@triarch/base";
import { EventType, type Event, type WatchResponse } from "@triarch/etcd-proto";
import type { SeenEvent, SeenResponse, WatchTrace } from "@triarch/linearizability";
import { readEvents, watchCreate } from "../support/etcd/history.ts";
import { rpcs, type EtcdConnection } from "../support/etcd/rpc.ts";
import type { ChaosCluster } from "./cluster.ts";

const prefix = "c/";
/** The interval between progress requests. After three intervals without a response, a watcher changes member. */
const progressIntervalMs = 500;
const reconnectPauseMs = 30;
const finalTimeoutMs = 60_000;

export class ChaosWatcher {
  readonly traces: WatchTrace[] = [];
  readonly #name: string;
  readonly #connections: readonly EtcdConnection[];
  #member: number;
  #nextRevision: number;
  #reached = 0;
  #end: (() => void) | undefined;

  constructor(name: string, cluster: ChaosCluster, member: number, startRevision: number) {
    this.#name = name;
    this.#connections = cluster.all.map((target) => cluster.connect(target));
    this.#member = member;
    this.#nextRevision = startRevision;
  }

  async run(signal: AbortSignal): Promise<void> {
    signal.addEventListener("abort", () => this.#end?.(), { once: true });
    while (!signal.aborted) {
      await this.#watchOnce(signal);
      this.#member = (this.#member + 1) % this.#connections.length;
      if (!signal.aborted) await new Promise((resolve) => setTimeout(resolve, reconnectPauseMs));
    }
  }

  /** Waits until the watcher has reached `revision`. The last trace must then be complete up to it. */
  async finish(revision: number): Promise<void> {
    for (const deadline = performance.now() + finalTimeoutMs; this.#reached < revision;) {
      if (performance.now() > deadline) throw new Error(`${this.#name} is at ${this.#reached}, not at ${revision}`);
      await new Promise((resolve) => setTimeout(resolve, 20));
    }
    const last = this.traces.pop();
    if (last !== undefined) this.traces.push({ ...last, completeTo: revision });
  }

  close(): void {
    for (const connection of this.#connections) connection.close();
  }

  /** Watches over one connection until it breaks or goes silent. */
  #watchOnce(signal: AbortSignal): Promise<void> {
    const answers: SeenResponse[] = [];
    const startRevision = this.#nextRevision;
    this.traces.push({
      name: `${this.#name} on m${this.#member + 1} from ${startRevision}`,
      startRevision,
      answers,
      matches: (key) => key.startsWith(prefix),
    });
    const connection = this.#connections[this.#member];
    return new Promise((resolve) => {
      let respondedAt = performance.now();
      const stream = connection?.stream(
        rpcs.watch,
        (response) => {
          respondedAt = performance.now();
          this.#record(response, answers);
          if (response.canceled) end();
        },
        () => end(),
      );
      const end = (): void => {
        clearInterval(timer);
        this.#end = undefined;
        stream?.destroy();
        resolve();
      };
      const timer = setInterval(() => {
        if (performance.now() - respondedAt > 3 * progressIntervalMs) return end();
        stream?.send({ progressRequest: {} });
      }, progressIntervalMs);
      this.#end = end;
      if (signal.aborted || stream === undefined) return end();
      stream.send({ createRequest: watchCreate(prefix, startRevision) });
    });
  }

  #record(response: WatchResponse, answers: SeenResponse[]): void {
    const { events, fragment, created, canceled, header } = response;
    if (events.length > 0) {
      answers.push({ kind: "events", events: events.map(seen), fragment });
      this.#reached = Math.max(this.#reached, events.at(-1)?.kv?.modRevision ?? 0);
    } else if (!created && !canceled && header !== undefined) {
      answers.push({ kind: "progress", revision: header.revision });
      this.#reached = Math.max(this.#reached, header.revision);
    }
    if (!fragment) this.#nextRevision = Math.max(this.#nextRevision, this.#reached + 1);
  }
}

/** Reads the complete event history from one member. */
export async function readHistory(connection: EtcdConnection, last: number): Promise<readonly SeenEvent[]> {
  return last <= 1 ? [] : (await readEvents(connection, prefix, { from: 2, last })).map(seen);
}

function seen({ type, kv, prevKv }: Event): SeenEvent {
  return {
    kind: type === EventType.put ? "put" : "delete",
    key: utf8Text(kv?.key ?? new Uint8Array(0)),
    modRevision: kv?.modRevision ?? 0,
    value: utf8Text(kv?.value ?? new Uint8Array(0)),
    previousValue: prevKv === undefined ? undefined : utf8Text(prevKv.value),
  };
}
