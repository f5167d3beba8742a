// Runs one load against triarch and its peer in alternating rounds.
import { progress, short } from "../figures.ts";
import { cpuMs } from "../processes.ts";

export interface ComparisonOptions {
  readonly rounds: number;
  readonly seconds: number;
}

export interface LoadResult {
  readonly requests: number;
  readonly perSecond: number;
}

export interface Side {
  readonly pids: readonly number[];
  readonly run: () => Promise<LoadResult>;
}

export interface Round {
  readonly perSecond: number;
  /** Per request, summed over the servers. */
  readonly cpuMicros: number;
}

export interface Comparison {
  readonly name: string;
  readonly ours: readonly Round[];
  readonly peer: readonly Round[];
  /** Of each round. */
  readonly ratios: readonly number[];
  /** The rate of a Node server that sends a fixed response. */
  readonly floor?: number;
}

/** V8 is still compiling for about this long after a load begins. Both sides get the same warm-up. */
const warmUpMs = 10_000;

export async function warmUp(run: () => Promise<unknown>): Promise<void> {
  const endMs = performance.now() + warmUpMs;
  while (performance.now() < endMs) await run();
}

export async function compare(name: string, ours: Side, peer: Side, rounds: number): Promise<Comparison> {
  await warmUp(ours.run);
  await warmUp(peer.run);
  const pairs: { readonly ours: Round; readonly peer: Round }[] = [];
  for (let round = 0; round < rounds; round++) pairs.push({ ours: await measure(ours), peer: await measure(peer) });
  const ratios = pairs.map((pair) => pair.ours.perSecond / pair.peer.perSecond);
  progress(`${name}: ${ratios.map(short).join(" ")}`);
  return { name, ours: pairs.map((pair) => pair.ours), peer: pairs.map((pair) => pair.peer), ratios };
}

async function measure({ pids, run }: Side): Promise<Round> {
  const usedMs = async (): Promise<number> => (await Promise.all(pids.map(cpuMs))).reduce((sum, ms) => sum + ms, 0);
  const beforeMs = await usedMs();
  const { requests, perSecond } = await run();
  return { perSecond, cpuMicros: (((await usedMs()) - beforeMs) * 1_000) / requests };
}
