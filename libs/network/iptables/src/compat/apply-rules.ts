// A released export that kube-proxy does not use.
import { RuleSet } from "../rule-set.ts";
import type { Jump } from "../table-state.ts";
import type { TableName, TableText } from "../commands.ts";

/**
 * Replaces the given IPv4 chains, deletes the other chains that `owns` claims, and adds missing jumps.
 * @throws IptablesError with the rejected line; that table is unchanged
 * @deprecated Use a `RuleSet`, which writes only the chains that changed.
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
