// Times operations on both sides in turns: their first call, a loop, and one call after a silence.
import { setTimeout as delay } from "node:timers/promises";
import { median, progress, short } from "../figures.ts";
import { cpuClockMs } from "../processes.ts";
import type { Operation, Side } from "./operation.ts";
import type { Figures, Row } from "./summary.ts";

export interface MeasureOptions {
  readonly rounds: number;
  /** Of one round on the slower side, including the preparation of its calls. */
  readonly seconds: number;
  readonly silenceMs: number;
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
  #count = 0;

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
      const prepared = this.#operation.prepare(this.#side, this.#count++);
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
  sides: { readonly ours: S; readonly peer: S },
  { rounds, seconds, silenceMs }: MeasureOptions,
): Promise<Row[]> {
  if (operations.length === 0) return [];
  const { scale } = sides.ours;
  const states = operations.map((operation) => ({
    name: operation.name,
    callers: [sides.ours, sides.peer].map((side) => new Caller(operation, side)),
    firsts: [] as Sample[],
    loops: [[], []] as Sample[][],
    afterSilence: [] as Sample[],
  }));
  // No loop runs before the last first call, because it would compile code that they share.
  for (const { callers, firsts } of states) for (const caller of callers) firsts.push(await caller.call());
  for (const { name, callers, loops } of states) {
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
    progress(`${name} ×${scale}: ${loops.map((samples) => short(medianOf(samples, "wallMs"))).join(" ms beside ")} ms`);
  }
  await delay(silenceMs);
  for (const { callers, afterSilence } of states) for (const caller of callers) afterSilence.push(await caller.call());
  return states.map(({ name, firsts, loops, afterSilence }) => {
    const figuresOf = (side: number): Figures => ({
      wallMs: medianOf(loops[side], "wallMs"),
      cpuMs: medianOf(loops[side], "cpuMs"),
      bytes: medianOf(loops[side], "bytes"),
      firstMs: firsts[side]?.wallMs ?? NaN,
      afterSilenceMs: afterSilence[side]?.wallMs ?? NaN,
    });
    return { name, scale, ours: figuresOf(0), peer: figuresOf(1) };
  });
}

function medianOf(samples: readonly Sample[] | undefined, figure: keyof Sample): number {
  return median((samples ?? []).map((sample) => sample[figure]));
}
