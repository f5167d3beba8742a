// Runs a program on one store and records every response. Writes are sequential. Consecutive reads are sent
// concurrently, because their order cannot affect the responses.
import { assert, equalBytes } from "@triarch/base";
import { GrpcError } from "@triarch/etcd-grpc";
import { WatchCreateRequest } from "@triarch/etcd-proto";
import { rpcs, type EtcdConnection, type Rpc } from "../support/etcd/rpc.ts";
import { Known } from "./known.ts";
import { show, type Shown } from "./show.ts";
import { invalidTokenUser, passwordOfAll, streamCount } from "./steps.ts";
import type { Drawn, Program, Step } from "./steps.ts";
import { isLaterEtcd, type Target } from "./targets.ts";
import { sees, startOf, type WatchMark } from "./watch-marks.ts";
import { WatchRecorder } from "./watch-recorder.ts";

/** One response, with the program step or the runner's own step that caused it. */
export interface Line {
  readonly step: Step;
  /** The response, or `{ code, error }`. */
  readonly response: Shown;
  /** The resolved request, for coverage and for reports. */
  readonly request: Drawn;
}

export interface Transcript {
  readonly lines: readonly Line[];
  readonly baseRevision: number;
}

/** The most reads in flight at once. */
const readsTogetherMax = 32;
const openEnd = new Uint8Array(1);
const anchor = new TextEncoder().encode("anchor");
const unusedWatchId = 99;
/** The most watchers on one stream. */
const watchersMax = 8;

type AnyRpc = Rpc<object, object, object, object>;
type Call = Extract<Step, { readonly kind: "call" }>;

/** @throws Error if the store does not respond */
export async function runProgram(target: Target, program: Program, turn: number): Promise<Transcript> {
  const connection = target.connections[turn % target.connections.length];
  assert(connection !== undefined, "a target has a connection");
  const run = new Run(connection, target.connections);
  await run.reset();
  try {
    const transcript = await run.all(program);
    const broken = target.broken();
    if (broken !== undefined) throw new Error(broken);
    return transcript;
  } finally {
    run.destroy();
  }
}

class Run {
  /**
   * Used for everything but linearizable reads, since a member's serializable reads and watches show its own writes.
   */
  readonly #connection: EtcdConnection;
  readonly #others: readonly EtcdConnection[];
  readonly #streams: WatchRecorder[] = [];
  readonly #lines: Line[] = [];
  readonly #tokens = new Map<string, string>();
  readonly #known = new Known();
  #reads = 0;

  constructor(connection: EtcdConnection, others: readonly EtcdConnection[]) {
    this.#connection = connection;
    this.#others = others;
  }

  /** Resets the store to a single key, with no history and no leases. */
  async reset(): Promise<void> {
    const { leases } = await this.#connection.unary(rpcs.leaseLeases, {});
    for (const { id } of leases) await this.#connection.unary(rpcs.leaseRevoke, { id });
    await this.#connection.unary(rpcs.deleteRange, { key: openEnd, rangeEnd: openEnd });
    const { header } = await this.#connection.unary(rpcs.put, { key: anchor });
    this.#known.reset(header?.revision ?? 0);
    await this.#connection.unary(rpcs.compact, { revision: this.#known.base, physical: true });
    for (let i = 0; i < streamCount; i++) this.#streams.push(new WatchRecorder(this.#connection, this.#known.frame));
  }

  async all(program: Program): Promise<Transcript> {
    for (let at = 0; at < program.length;) {
      const reads = readsAt(program, at);
      if (reads.length > 1) {
        const lines = await Promise.all(reads.map((step) => this.#call(step)));
        this.#lines.push(...lines);
        at += reads.length;
      } else {
        const step = program[at];
        if (step !== undefined) await this.#step(step);
        at += 1;
      }
    }
    await this.#settle();
    for (const [stream, recorder] of this.#streams.entries()) {
      const step: Step = { kind: "settle" };
      for (const response of recorder.responses()) this.#lines.push({ step, request: { stream }, response });
    }
    return { lines: this.#lines, baseRevision: this.#known.base };
  }

  destroy(): void {
    for (const stream of this.#streams) stream.destroy();
  }

  async #step(step: Step): Promise<void> {
    switch (step.kind) {
      case "call":
        // A watcher that is still catching up may or may not be overtaken by the compaction.
        if (step.method === "compact") await this.#settle();
        this.#lines.push(await this.#call(step));
        return;
      case "renew":
        this.#lines.push(await this.#renew(step));
        return;
      case "watch":
        return this.#watch(step);
      case "cancel":
        return this.#cancel(step);
      case "progress":
        return this.#progress(step);
      case "settle":
        return this.#settle();
    }
  }

  async #call(step: Call): Promise<Line> {
    const request = this.#known.resolve(step.request) as Drawn;
    if (step.method === "hashKv") return { step, request, response: await this.#hash(request) };
    const rpc = rpcs[step.method] as unknown as AnyRpc;
    // A linearizable read may be sent to any member.
    const anyMember = step.method === "range" && step.as === undefined && request["serializable"] !== true;
    const connection = anyMember ? this.#others[this.#reads++ % this.#others.length] : this.#connection;
    try {
      const metadata = step.as === undefined ? {} : { token: await this.#token(step.as) };
      const response = await (connection ?? this.#connection).unary(rpc, request, { metadata });
      this.#known.learn(step, request, response);
      return { step, request, response: this.#shown(step, response) };
    } catch (error) {
      return { step, request, response: rejection(error) };
    }
  }

  async #token(user: string): Promise<string> {
    if (user === invalidTokenUser) return "no.token";
    const known = this.#tokens.get(user);
    if (known !== undefined) return known;
    const { token } = await this.#connection.unary(rpcs.authenticate, { name: user, password: passwordOfAll });
    this.#tokens.set(user, token);
    return token;
  }

  #shown({ method }: Call, response: object): Shown {
    const shown = show(response, this.#known.frame);
    // etcd keeps a lease's keys in a map that has no order.
    if (method === "leaseTimeToLive") return { ...shown, keys: (shown["keys"] as readonly string[]).toSorted() };
    if (method !== "leaseLeases") return shown;
    const { header, leases } = response as { readonly header: object; readonly leases: readonly { id: bigint }[] };
    return { ...show({ header }, this.#known.frame), ...this.#known.leases(leases) };
  }

  /**
   * Hashes are comparable only where 3.4 and newer releases keep the same rows. They are not if there is a tombstone at
   * the compact revision (3.4 drops it), or if no key is live at the hash revision (3.4 hashes whatever is not deleted
   * yet).
   */
  async #hash(request: Drawn): Promise<Shown> {
    try {
      const response = await this.#connection.unary(rpcs.hashKv, request);
      const revision = Number(request["revision"] ?? 0);
      const alive = { key: openEnd, rangeEnd: openEnd, countOnly: true, revision: Math.max(0, revision) };
      const { count } = await this.#connection.unary(rpcs.range, alive);
      const comparable = count > 0 && !this.#known.compactedAtDeletion;
      const { hashRevision: _newer, hash, ...rest } = show(response, this.#known.frame);
      return { ...rest, hash: comparable ? hash : "not comparable", base: this.#known.base };
    } catch (error) {
      return rejection(error);
    }
  }

  async #renew(step: Extract<Step, { readonly kind: "renew" }>): Promise<Line> {
    const id = this.#known.resolve(step.lease) as bigint;
    const outcome = Promise.withResolvers<Shown>();
    const stream = this.#connection.stream(
      rpcs.leaseKeepAlive,
      (response) => outcome.resolve(show(response, this.#known.frame)),
      (error) => outcome.resolve(error === undefined ? { error: "no response" } : rejection(error)),
    );
    stream.send({ id });
    const shown = await outcome.promise;
    await stream.end();
    return { step, request: { id }, response: shown };
  }

  async #watch(step: Extract<Step, { readonly kind: "watch" }>): Promise<void> {
    const stream = this.#stream(step.stream);
    if (stream.watchers.filter((candidate) => candidate.open).length >= watchersMax) return;
    const request = this.#known.resolve(step.request) as Drawn;
    const compacted = this.#known.compacted;
    await stream.create(WatchCreateRequest.create(request));
    this.#lines.push({ step, request, response: { created: true } });
    const watcher = stream.watchers.at(-1);
    const { startRevision = 0 } = request as { readonly startRevision?: number };
    const lost = startRevision < 0 || (startRevision > 0 && startRevision < compacted);
    if (watcher?.open === true && lost) await stream.closed(watcher);
  }

  async #cancel(step: Extract<Step, { readonly kind: "cancel" }>): Promise<void> {
    const stream = this.#stream(step.stream);
    if (step.watcher === "unknown") {
      stream.cancelUnknown(unusedWatchId);
      this.#lines.push({ step, request: { watchId: unusedWatchId }, response: {} });
      return;
    }
    const open = stream.watchers.filter((candidate) => candidate.open);
    const watcher = open[step.watcher % Math.max(1, open.length)];
    if (watcher === undefined) return;
    await this.#settle(); // so that the events before the cancellation are deterministic
    if (watcher.open) await stream.cancel(watcher);
    this.#lines.push({ step, request: { watchId: watcher.id }, response: { ordinal: watcher.ordinal } });
  }

  async #progress(step: Extract<Step, { readonly kind: "progress" }>): Promise<void> {
    const stream = this.#stream(step.stream);
    await this.#settle();
    const open = stream.watchers.filter((candidate) => candidate.open);
    // 3.4 responds immediately. Newer releases and triarch wait until the last watcher's start revision.
    if (open.some((candidate) => candidate.request.startRevision > this.#known.current + 1)) return;
    if (isLaterEtcd) return; // later releases do not respond if a watcher is behind or there is none
    const revision = await stream.progress();
    this.#lines.push({ step, request: {}, response: { revision: `r${revision - this.#known.base}` } });
  }

  /** Makes a write that every open watcher must see, and waits until they do. All earlier events have then arrived. */
  async #settle(): Promise<void> {
    const open = this.#streams.flatMap((stream) =>
      stream.watchers.filter((candidate) => candidate.open).map((watcher) => ({ stream, watcher })),
    );
    const marks: WatchMark[] = [];
    for (const { watcher } of open) {
      const key = startOf(watcher);
      if (marks.some((mark) => equalBytes(mark.key, key))) continue;
      const alike = open.filter((other) => equalBytes(startOf(other.watcher), key));
      marks.push({ key, deletion: false, revision: await this.#mark("put", { key, value: anchor }) });
      if (alike.every((other) => other.watcher.wantsPuts)) continue;
      marks.push({ key, deletion: true, revision: await this.#mark("deleteRange", { key }) });
    }
    for (const { stream, watcher } of open) {
      const last = marks.findLast((mark) => sees(watcher, mark))?.revision ?? 0;
      if (last > 0) await stream.reached(watcher, last);
    }
  }

  /** @returns the revision of the write */
  async #mark(method: "put" | "deleteRange", request: Drawn): Promise<number> {
    const line = await this.#call({ kind: "call", method, request });
    this.#lines.push(line);
    return this.#known.current;
  }

  #stream(index: number): WatchRecorder {
    const stream = this.#streams[index];
    assert(stream !== undefined, "streams are opened at the reset");
    return stream;
  }
}

function readsAt(program: Program, from: number): readonly Call[] {
  const reads: Call[] = [];
  for (const step of program.slice(from, from + readsTogetherMax)) {
    if (step.kind !== "call" || !["range", "leaseTimeToLive", "leaseLeases"].includes(step.method)) break;
    reads.push(step);
  }
  return reads;
}

function rejection(error: unknown): Shown {
  if (error instanceof GrpcError) return { code: error.code, error: error.message };
  throw error;
}
