// The journal from which `--resume` continues. It is valid for one commit with one set of uncommitted changes.
import { spawnSync } from "node:child_process";
import { hash } from "node:crypto";
import type { Outcome } from "./outcome.ts";
import { readOutcomes, writeOutcomes } from "./results.ts";
import { top } from "./suites.ts";

const describeTree = `git rev-parse HEAD && git diff --binary HEAD | git hash-object --stdin &&
  git ls-files --others --exclude-standard | git hash-object --stdin-paths`;

export class Journal {
  readonly #file: string;
  readonly #outcomes: Map<string, Outcome>;

  constructor() {
    const { status, stdout } = spawnSync("sh", ["-c", describeTree], { cwd: top, encoding: "utf8" });
    this.#file = `.test-results/journal/${hash("sha256", stdout).slice(0, 16)}.json`;
    // Without git, nothing shows that the sources are unchanged.
    const earlier = status === 0 ? readOutcomes(this.#file) : undefined;
    this.#outcomes = new Map(earlier?.map((outcome) => [outcome.name, outcome]));
  }

  /** The step's latest outcome, if all of its tests passed. */
  passed(name: string): Outcome | undefined {
    const outcome = this.#outcomes.get(name);
    return outcome?.cases.every(({ result }) => result === "passed") ? outcome : undefined;
  }

  record(outcome: Outcome): void {
    this.#outcomes.set(outcome.name, { ...outcome, output: "" });
    writeOutcomes(this.#file, [...this.#outcomes.values()]);
  }
}
