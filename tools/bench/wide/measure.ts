// Times operations on both sides in turns: their first call, a loop, and one call after a silence.
import { setTimeout as delay } from "node:timers/promises";
import { messageOf } from "@triarch/base";
import { median, progress, short } from "../figures.ts";
import { cpuClockMs } from "../processes.ts";
import type { Operation, Side } from "./operation.ts";
import type { Replay } from "./replay.ts";
import { isSlow, type Figures, type Row } from "./summary.ts";

export interface MeasureOptions {
  readonly rounds: number;
  /** Of one round on the slower side, including the preparation of its calls. */
  readonly seconds: number;
  readonly silenceMs: number;
}

export interface Sides<S extends Side> {
  readonly ours: S;
  readonly peer: S;
  /** Its clients reach `ours` through that server. */
  readonly bare?: { readonly side: S; readonly replay: Replay };
}

interface Sample {
  readonly wallMs: number;
  readonly cpuMs: number;
  readonly bytes: number;
}

const callsPerRoundMax = 200;

class Caller<S extends Side> {
  readonly #operation: Operation<S>;
  readonly #side: S;
  /** The number of the next call. */
  number = 0;

  constructor(operation: Operation<S>, side: S) {
    this.#operation = operation;
    this.#side = side;
  }

  /** @returns the mean of that many calls */
  async call(times = 1): Promise<Sample> {
    const { receivedBytes = () => 0 } = this.#side;
    const usedMs = (): number => this.#side.pids.reduce((sum, pid) => sum + cpuClockMs(pid), 0);
    let [wallMs, cpuMs, bytes] = [0, 0, 0];
    // What follows a response, such as the followers' writes, overlaps with the next call. So the CPU is read around all
    // calls, unless their preparation makes requests.
    let [cpuSinceMs, isContiguous] = [0, false];
    for (let index = 0; index < times; index++) {
      const prepared = this.#operation.prepare(this.#side, this.number++);
      const bytesBefore = receivedBytes();
      const timed = await prepared;
      isContiguous = receivedBytes() === bytesBefore && this.#side.receivedBytes !== undefined;
      if (index === 0 || !isContiguous) cpuSinceMs = usedMs();
      const [startedMs, startedBytes] = [performance.now(), receivedBytes()];
      await timed();
      wallMs += performance.now() - startedMs;
      bytes += receivedBytes() - startedBytes;
      if (index === times - 1 || !isContiguous) cpuMs += usedMs() - cpuSinceMs;
    }
    return { wallMs: wallMs / times, cpuMs: cpuMs / times, bytes: bytes / times };
  }
}

export async function measure<S extends Side>(
  operations: readonly Operation<S>[],
  sides: Sides<S>,
  { rounds, seconds, silenceMs }: MeasureOptions,
): Promise<Row[]> {
  if (operations.length === 0) return [];
  const { scale } = sides.ours;
  const states = operations.map((operation) => ({
    operation,
    callers: [sides.ours, sides.peer].map((side) => new Caller(operation, side)),
    firsts: [] as Sample[],
    loops: [[], []] as Sample[][],
    afterSilence: [] as Sample[],
  }));
  // No loop runs before the last first call, because it would compile code that they share.
  for (const { callers, firsts } of states) for (const caller of callers) firsts.push(await caller.call());
  for (const { operation, callers, loops } of states) {
    let slowestMs = 0;
    for (const caller of callers) {
      const startedMs = performance.now();
      await caller.call();
      slowestMs = Math.max(slowestMs, performance.now() - startedMs);
    }
    // Both sides get the same calls, so that they keep the same objects.
    const times = Math.min(callsPerRoundMax, Math.ceil((seconds * 1_000) / slowestMs));
    for (let round = 0; round < rounds; round++)
      for (const [side, caller] of callers.entries()) loops[side]?.push(await caller.call(times));
    progress(
      `${operation.name} ×${scale}: ${loops.map((samples) => short(medianOf(samples, "wallMs"))).join(" ms beside ")} ms`,
    );
  }
  await delay(silenceMs);
  for (const { callers, afterSilence } of states) for (const caller of callers) afterSilence.push(await caller.call());
  const rows: Row[] = [];
  for (const { operation, callers, firsts, loops, afterSilence } of states) {
    const figuresOf = (side: number): Figures => ({
      wallMs: medianOf(loops[side], "wallMs"),
      cpuMs: medianOf(loops[side], "cpuMs"),
      bytes: medianOf(loops[side], "bytes"),
      firstMs: firsts[side]?.wallMs ?? NaN,
      afterSilenceMs: afterSilence[side]?.wallMs ?? NaN,
    });
    const row = { name: operation.name, scale, ours: figuresOf(0), peer: figuresOf(1) };
    const calls = { number: callers[0]?.number ?? 0, forMs: rounds * seconds * 1_000 };
    // Some clients do not accept responses that were made for other requests.
    const reject = (error: unknown): void => progress(`${row.name} has no floor: ${messageOf(error).slice(0, 200)}`);
    const floor = sides.bare && isSlow(row) && (await floorOf(operation, sides.bare, calls).catch(reject));
    rows.push({ ...row, ...(floor && { floor }) });
  }
  return rows;
}

/** @param calls.number one that no call has had. */
async function floorOf<S extends Side>(
  operation: Operation<S>,
  { side, replay }: NonNullable<Sides<S>["bare"]>,
  { number, forMs }: { readonly number: number; readonly forMs: number },
): Promise<NonNullable<Row["floor"]>> {
  const caller = new Caller(
    { ...operation, prepare: (_, at) => operation.prepare(side, number + Math.min(at, 1)) },
    side,
  );
  // The first call fills the client's caches, so that the recorded one makes the requests of a loop.
  for (const mode of ["forward", "record"] as const) {
    await replay.switchTo(mode);
    await caller.call();
  }
  await replay.switchTo("replay");
  const samples: Sample[] = [];
  const endMs = performance.now() + forMs;
  do samples.push(await caller.call());
  while (performance.now() < endMs && samples.length < callsPerRoundMax);
  return { wallMs: medianOf(samples, "wallMs"), cpuMs: medianOf(samples, "cpuMs") };
}

function medianOf(samples: readonly Sample[] | undefined, figure: keyof Sample): number {
  return median((samples ?? []).map((sample) => sample[figure]));
}
