// Keeps the chains that one program owns equal to a desired state, writing only the chains that differ.
import { readChains, restore, tableNames, type IpFamily, type TableName, type TableText } from "./commands.ts";
import { TableState, type Jump } from "./table-state.ts";

/** The rules of one object, such as a Service. In a shared chain, sections appear in the order of their names. */
export type Section = Readonly<Partial<Record<TableName, TableText>>>;

export interface RuleSetOptions {
  readonly family: IpFamily;
  /** Inserted at the top of their chains, in this order. */
  readonly jumps: readonly Jump[];
  /** Whether a chain is ours. Such a chain is deleted when no section has it. */
  readonly owns: (chain: string) => boolean;
}

/** Calls of `commit` and `repair` must not overlap. */
export class RuleSet {
  readonly #options: RuleSetOptions;
  readonly #tables = { nat: new TableState(), filter: new TableState() };
  /** False before the first write and after a failed one. */
  #trusted = false;

  constructor(options: RuleSetOptions) {
    this.#options = options;
  }

  /** Replaces a section in the desired state; an empty one removes it. */
  set(name: string, section: Section): void {
    for (const table of tableNames) this.#tables[table].set(name, section[table]);
  }

  /** The number of desired rules. */
  ruleCount(table: TableName): number {
    return this.#tables[table].ruleCount;
  }

  /**
   * Writes the chains that changed since the last commit.
   * @returns the number of commands written
   * @throws IptablesError; the next commit then compares everything with the kernel
   */
  commit(): Promise<number> {
    return this.#trusted ? this.#write() : this.repair();
  }

  /** As `commit`, but also reads the kernel's tables and undoes other programs' changes to our chains and jumps. */
  async repair(): Promise<number> {
    const { family, jumps, owns } = this.#options;
    for (const table of tableNames) {
      const owner = { jumps: jumps.filter((jump) => jump.table === table), owns };
      this.#tables[table].compare(await readChains(table, family), owner, this.#trusted);
    }
    return this.#write();
  }

  async #write(): Promise<number> {
    const lines = tableNames.flatMap((table) => {
      const edits = this.#tables[table].takeEdits();
      return edits.length === 0 ? [] : [`*${table}`, ...edits, "COMMIT"];
    });
    this.#trusted = false;
    await restore(lines, this.#options.family);
    this.#trusted = true;
    return lines.length;
  }
}

/**
 * Replaces the given IPv4 chains, deletes the other chains that `owns` claims, and adds missing jumps.
 * @throws IptablesError with the rejected line; that table is unchanged
 */
export async function applyRules(options: {
  readonly tables: Readonly<Record<TableName, TableText>>;
  readonly jumps: readonly Jump[];
  readonly owns: (chain: string) => boolean;
}): Promise<void> {
  const rules = new RuleSet({ ...options, family: "IPv4" });
  rules.set("all", options.tables);
  await rules.commit();
}

/** Deletes every chain that `owns` claims and every jump into one. */
export async function removeRules(owns: (chain: string) => boolean, family: IpFamily = "IPv4"): Promise<void> {
  await new RuleSet({ family, jumps: [], owns }).commit();
}
