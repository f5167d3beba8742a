// A seeded mutation fuzzer. It looks for errors that are not rejections, and for cost that grows faster than the input.
// An input joins the corpus when it is rejected in a new way, which leads later mutations deeper into the parser.
import { setImmediate } from "node:timers/promises";
import { seededRng, utf8, type Rng } from "@triarch/base";
import { mutate, pump } from "./mutate.ts";
import type { FuzzTarget } from "./target.ts";

const corpusMax = 2_000;
/**
 * An input joins the corpus only if it exceeds the largest seed by at most this. Mutations splice the corpus into itself,
 * so its inputs would otherwise grow exponentially. The growth checks cover large inputs.
 */
const corpusExtraBytesMax = 16 * 1024;
const mutationsPerPump = 400;
const growthBytesMax = 1 << 20;
const growthFactor = 8;
/** Quadratic cost grows 64 times from one size to the next, and linear cost 8 times. */
const costRatioMax = 32;
/** Smaller costs are mostly garbage collection and compilation. */
const costFloorMs = 40;
/** Costs also jump where the objects outgrow the young generation. Below this, the next size decides. */
const earlyCostFloorMs = 150;
const confirmations = 4;

export interface Finding {
  readonly kind: "crash" | "growth";
  readonly description: string;
  readonly input: Uint8Array;
}

const bytesOf = (input: Uint8Array | string): Uint8Array => (typeof input === "string" ? utf8(input) : input);

export class Fuzzer {
  readonly #target: FuzzTarget;
  readonly #rng: Rng;
  readonly #material: { readonly corpus: Uint8Array[]; readonly dictionary: readonly Uint8Array[] };
  readonly #corpusInputBytesMax: number;
  readonly #outcomes = new Set<string>();
  readonly #findings = new Map<string, Finding>();
  inputs = 0;
  accepted = 0;

  constructor(target: FuzzTarget, seed: number) {
    this.#target = target;
    this.#rng = seededRng(seed);
    this.#material = { corpus: target.seeds.map(bytesOf), dictionary: (target.dictionary ?? []).map(bytesOf) };
    this.#corpusInputBytesMax = Math.max(...this.#material.corpus.map(({ length }) => length)) + corpusExtraBytesMax;
  }

  /** One finding per kind of crash, and at most one about growth. */
  get findings(): readonly Finding[] {
    return [...this.#findings.values()];
  }

  /** Runs the seeds and the target's own growing inputs. */
  async start(): Promise<void> {
    for (const seed of this.#target.seeds) await this.#run(bytesOf(seed));
    for (const [name, inputOf] of Object.entries(this.#target.growing ?? {})) {
      await this.#checkGrowth(name, (sizeBytes) => bytesOf(inputOf(sizeBytes)));
    }
  }

  /** Runs a batch of mutated inputs, and one growth check of up to `repeatedBytesMax`. */
  async round(repeatedBytesMax = growthBytesMax): Promise<void> {
    const { corpus } = this.#material;
    for (let count = 0; count < mutationsPerPump; count++) {
      const input = mutate(this.#rng, this.#material).slice(0, this.#target.inputBytesMax);
      const outcome = await this.#run(input);
      if (this.#outcomes.has(outcome) || corpus.length >= corpusMax || input.length > this.#corpusInputBytesMax)
        continue;
      this.#outcomes.add(outcome);
      corpus.push(input);
    }
    await this.#checkGrowth("a repeated slice", pump(this.#rng, this.#material), repeatedBytesMax);
    // Most targets never wait. Without a turn of the event loop, a time limit would expire in a later target.
    await setImmediate();
  }

  /** @returns a class of outcome, which is the same for errors that differ only in the values they quote */
  async #run(input: Uint8Array): Promise<string> {
    this.inputs += 1;
    try {
      await this.#target.run(input.slice());
      this.accepted += 1;
      return `accepted ${Math.round(Math.log2(input.length + 1) * 4)}`;
    } catch (error) {
      const outcome = String(error)
        .slice(0, 200)
        .replaceAll(/"[^"]*"?|\d+/g, "")
        .slice(0, 80);
      if (!this.#target.isRejection(error) && !this.#findings.has(outcome)) {
        const description = error instanceof Error ? (error.stack ?? error.message) : String(error);
        this.#findings.set(outcome, { kind: "crash", description: description.slice(0, 2_000), input });
      }
      return outcome;
    }
  }

  /** Compares sizes in ascending order, so that a quadratic parser is reported before it gets the largest input. */
  async #checkGrowth(
    name: string,
    inputOf: (sizeBytes: number) => Uint8Array,
    bytesMax = growthBytesMax,
  ): Promise<void> {
    const largestBytes = Math.min(bytesMax, this.#target.inputBytesMax);
    for (const divisor of [growthFactor ** 2, growthFactor, 1]) {
      if (this.#findings.has("growth")) return;
      const large = inputOf(Math.floor(largestBytes / divisor));
      let largeMs = await this.#costMs(large);
      const floorMs = divisor === 1 ? costFloorMs : earlyCostFloorMs;
      if (largeMs < floorMs) continue;
      const small = inputOf(Math.floor(largestBytes / divisor / growthFactor));
      // The small input's cost is a mean over as many bytes as the large one has, so both include garbage collection.
      let smallMs = 0;
      for (let count = 0; count < growthFactor; count++) smallMs += (await this.#costMs(small)) / growthFactor;
      const isSuperlinear = () => largeMs >= floorMs && largeMs > smallMs * costRatioMax;
      for (let count = 0; count < confirmations && isSuperlinear(); count++) {
        largeMs = Math.min(largeMs, await this.#costMs(large));
      }
      if (!isSuperlinear()) continue;
      const description = `${name}: ${small.length} bytes cost ${smallMs.toFixed(1)} ms, ${large.length} cost ${largeMs.toFixed(1)} ms`;
      this.#findings.set("growth", { kind: "growth", description, input: large });
    }
  }

  /** CPU time of this thread, which other processes do not inflate as they do wall time. */
  async #costMs(input: Uint8Array): Promise<number> {
    const before = process.threadCpuUsage();
    await this.#run(input);
    const { user, system } = process.threadCpuUsage(before);
    return (user + system) / 1_000;
  }
}
