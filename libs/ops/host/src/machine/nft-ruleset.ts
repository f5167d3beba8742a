// Reads the output of `nft list ruleset`. Pure.

export interface DenyingTable {
  readonly name: string;
  /** Of the chain that denies, as nft's commands take it: family, table and chain. */
  readonly chainPath: string;
  /** Of all the table's chains. */
  readonly acceptRules: readonly string[];
}

/** The tables that deny, at this hook, whatever they have not accepted. */
export function denyingNftTables(
  ruleset: string,
  ownFamily: "ip" | "ip6",
  hook: "input" | "forward" | "output",
): DenyingTable[] {
  const denies = (rules: string): boolean =>
    rules.includes(` hook ${hook} `) && /policy drop;|^\t\t(counter .*)?(drop|reject)\b/m.test(rules);
  return [...ruleset.matchAll(/^table (\S+) (\S+) \{\n([^]*?)^\}/gm)].flatMap(
    ([, family = "", name = "", body = ""]) => {
      const chains = [...body.matchAll(/^\tchain (\S+) \{\n([^]*?)^\t\}/gm)];
      // iptables and firewalld keep their rules here too, and have checks of their own.
      const isOfIptables = (chain: string): boolean =>
        family === ownFamily && name === "filter" && chain === hook.toUpperCase();
      const [, denying] = chains.find(([, chain = "", rules = ""]) => denies(rules) && !isOfIptables(chain)) ?? [];
      if (denying === undefined || name === "firewalld" || !["inet", ownFamily].includes(family)) return [];
      const acceptRules = body.split("\n").filter((line) => / accept\b/.test(line) && !line.includes(" hook "));
      return [{ name, chainPath: `${family} ${name} ${denying}`, acceptRules }];
    },
  );
}
