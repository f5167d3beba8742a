// The last result of each step, which stands in for a run while the inputs of its suite are unchanged.
import { join } from "node:path";
import { runCommand } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import { count, type Outcome } from "./outcome.ts";
import { readOutcomes, writeOutcomes } from "./results.ts";
import type { Step } from "./steps.ts";
import { top } from "./suites.ts";

/** By suite name. */
export type InputHashes = Readonly<Record<string, string>>;

interface Entry extends Outcome {
  readonly inputHash?: string | undefined;
}

export async function inputHashes(): Promise<InputHashes> {
  const options = { cwd: top, env: { NX_DAEMON: "false", NX_ISOLATE_PLUGINS: "false" }, timeoutMs: 300_000 };
  const output = await runCommand(process.execPath, [join(import.meta.dirname, "input-hashes.ts")], {
    ...options,
    platform,
  });
  return JSON.parse(output) as InputHashes;
}

export class ResultCache {
  readonly #hashes: InputHashes;
  readonly #file: string;
  readonly #entries: Map<string, Entry>;

  /** @param hashes from before the run */
  constructor(hashes: InputHashes, file = ".test-results/cache.json") {
    this.#hashes = hashes;
    this.#file = file;
    this.#entries = new Map(readOutcomes(file)?.map((entry) => [entry.name, entry]));
  }

  passed({ name, suite }: Step): Outcome | undefined {
    const entry = this.#entries.get(name);
    return entry?.inputHash !== undefined && entry.inputHash === this.#hashes[suite.name] ? entry : undefined;
  }

  /** @param hashes from after the run: a result says nothing about files that were edited meanwhile */
  save(steps: readonly Step[], outcomes: readonly Outcome[], hashes: InputHashes): void {
    const byName = new Map(outcomes.map((outcome) => [outcome.name, outcome]));
    for (const { name, suite } of steps) {
      const [outcome, inputHash] = [byName.get(name), hashes[suite.name]];
      const isValid =
        outcome !== undefined && count([outcome], "failed") === 0 && inputHash === this.#hashes[suite.name];
      if (isValid) this.#entries.set(name, { ...outcome, inputHash });
      else this.#entries.delete(name);
    }
    writeOutcomes(this.#file, [...this.#entries.values()]);
  }
}
