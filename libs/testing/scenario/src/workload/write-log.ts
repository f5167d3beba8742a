// The model of the writes. Each creates an object with a new name, so the state is a set of names. Pure.

export const ledgerNamespace = "ledger";
export const ledgerPath = `/api/v1/namespaces/${ledgerNamespace}`;
const namesShown = 5;

/** The exact state at a quiet moment. */
export interface Checkpoint {
  readonly names: ReadonlySet<string>;
}

export class WriteLog {
  /** Those that must exist, with the second of their acknowledgement. */
  #certain = new Map<string, number>();
  /** Those that may exist. */
  readonly #uncertain = new Set<string>();

  sent(name: string): void {
    this.#uncertain.add(name);
  }

  acknowledged(name: string, atSeconds: number): void {
    this.#uncertain.delete(name);
    this.#certain.set(name, atSeconds);
  }

  /** For a recovery that is allowed to lose the latest writes. */
  doubtAfter(seconds: number): void {
    for (const [name, atSeconds] of this.#certain) {
      if (atSeconds <= seconds) continue;
      this.#certain.delete(name);
      this.#uncertain.add(name);
    }
  }

  /** From now on, exactly these exist. */
  resetTo({ names }: Checkpoint): void {
    this.#certain = new Map([...names].map((name) => [name, -Infinity]));
    this.#uncertain.clear();
  }

  /** @returns undefined if the model allows this state */
  differenceFrom(found: ReadonlySet<string>): string | undefined {
    const lost = [...this.#certain.keys()].filter((name) => !found.has(name));
    if (lost.length > 0) return `lacks ${lost.length} acknowledged writes: ${lost.slice(0, namesShown).join(", ")}`;
    const extra = [...found].filter((name) => !this.#certain.has(name) && !this.#uncertain.has(name));
    if (extra.length > 0) return `has ${extra.length} objects too many: ${extra.slice(0, namesShown).join(", ")}`;
    return undefined;
  }
}
