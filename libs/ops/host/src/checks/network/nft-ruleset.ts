// The tables of nftables that deny by default, and what they accept. A condition that is not understood is left out.
import { containsAddress } from "@triarch/apimachinery";
import { NetworkReader, type NftElement, type NftExpression, type NftStatement, type NftTable } from "@triarch/machine";
import type { RunProgram } from "./firewall-checks.ts";
import { podBridge } from "../../network/pod-bridge.ts";

/** The values that a rule accepts, by nft's name of the field: `saddr`, `dport`, `l4proto`, `iifname` and so on. */
export type Conditions = Readonly<Partial<Record<string, readonly string[]>>>;

export interface DenyingTable {
  readonly name: string;
  /** Of the chain that denies, as nft's commands take it: family, table and chain. */
  readonly chainPath: string;
  /** Of that chain, and of those that it jumps to. */
  readonly accepts: readonly Conditions[];
}

/** Per chain. Further ones are ignored. */
const alternativesMax = 10_000;
const synonyms: Readonly<Record<string, string>> = {
  iif: "iifname",
  oif: "oifname",
  protocol: "l4proto",
  nexthdr: "l4proto",
};

/** The tables that deny, at this hook, whatever they have not accepted. None if nft is missing or needs root. */
export async function denyingNftTables(
  run: RunProgram,
  ownFamily: "ip" | "ip6",
  hook: "input" | "forward" | "output",
): Promise<DenyingTable[]> {
  const reader = new NetworkReader(run);
  const found: DenyingTable[] = [];
  for (const chain of await reader.nftChains().catch(() => [])) {
    const { family, table: name } = chain;
    if (chain.hook !== hook || !["inet", ownFamily].includes(family)) continue;
    // iptables and firewalld keep their rules here too, and have checks of their own.
    const isOfIptables = family === ownFamily && ["filter", "nat"].includes(name) && chain.name === hook.toUpperCase();
    if (isOfIptables || name === "firewalld") continue;
    const table = await reader.nftTable(chain).catch(() => undefined);
    if (table === undefined) continue;
    const verdicts = rulesOf(table, chain.name).map(unconditionalVerdict);
    if ((verdicts.find((verdict) => verdict !== undefined) ?? chain.policy) === "accept") continue;
    found.push({
      name,
      chainPath: `${family} ${name} ${chain.name}`,
      accepts: acceptsOf(table, chain.name, new Map()),
    });
  }
  return found;
}

/** A rule counts if it names the pods, or accepts everything of a network that includes them. */
export function admitsPods({ accepts }: DenyingTable, podRange: string): boolean {
  const [firstAddress = ""] = podRange.split("/");
  return accepts.some(({ saddr = [], daddr = [], iifname = [], oifname = [], dport, l4proto }) => {
    const ranges = [...saddr, ...daddr];
    if (ranges.includes(podRange) || matchesDevice([...iifname, ...oifname], podBridge)) return true;
    return dport === undefined && l4proto === undefined && ranges.some((range) => containsAddress(range, firstAddress));
  });
}

/** @param patterns interface names, which may end in `*` */
export function matchesDevice(patterns: readonly string[] | undefined, device: string): boolean {
  return (patterns ?? []).some((name) => (name.endsWith("*") ? device.startsWith(name.slice(0, -1)) : name === device));
}

function rulesOf({ rules }: NftTable, name: string): (readonly NftStatement[])[] {
  return rules.filter(({ chain }) => chain === name).map(({ expr }) => expr);
}

function unconditionalVerdict(rule: readonly NftStatement[]): string | undefined {
  const first = rule.flatMap((statement) => Object.keys(statement)).find((kind) => !["counter", "log"].includes(kind));
  return ["accept", "drop", "reject"].find((verdict) => verdict === first);
}

/** The recursion ends, because the kernel rejects loops of jumps. */
function acceptsOf(table: NftTable, chain: string, cache: Map<string, Conditions[]>): Conditions[] {
  const ofVerdict = (verdict: NftStatement): Conditions[] => {
    const target = (verdict.jump ?? verdict.goto)?.target;
    if (target !== undefined) return cache.get(target) ?? acceptsOf(table, target, cache);
    return "accept" in verdict ? [{}] : [];
  };
  const ofRule = (rule: readonly NftStatement[]): Conditions[] => {
    const last = rule.at(-1) ?? {};
    const { vmap } = last;
    let accepted = ofVerdict(last);
    if (vmap !== undefined) {
      const entries = elementsOf(table, vmap.data).filter((element) => Array.isArray(element));
      accepted = entries.flatMap(([key, verdict]) => combine(conditionsOf(vmap.key, [key]), ofVerdict(verdict)));
    }
    for (const { match } of rule) {
      if (match?.op !== "==") continue;
      const values = elementsOf(table, match.right).map((element) => (Array.isArray(element) ? element[0] : element));
      accepted = combine(conditionsOf(match.left, values), accepted);
    }
    return accepted;
  };
  const accepts = rulesOf(table, chain).flatMap(ofRule).slice(0, alternativesMax);
  cache.set(chain, accepts);
  return accepts;
}

function combine(outer: readonly Conditions[], inner: readonly Conditions[]): Conditions[] {
  const pairs = outer.values().flatMap((first) => inner.map((second) => ({ ...first, ...second })));
  return pairs.take(alternativesMax).toArray();
}

function elementsOf({ sets }: NftTable, value: NftExpression): readonly NftElement[] {
  if (typeof value === "object") return value.set ?? [value];
  if (!String(value).startsWith("@")) return [value];
  return sets.find(({ name }) => `@${name}` === value)?.elem ?? [];
}

/** @returns alternatives: one for each element of a concatenation, and none for an empty set */
function conditionsOf(key: NftExpression, elements: readonly NftExpression[]): Conditions[] {
  if (typeof key !== "object" || elements.length === 0) return [];
  const values = elements.map((element) => (typeof element === "object" ? (element.elem?.val ?? element) : element));
  const { concat: keys, payload, meta } = key;
  if (keys !== undefined) {
    return values.flatMap((value) => {
      const parts = typeof value === "object" ? (value.concat ?? []) : [];
      return keys.map((part, i) => conditionsOf(part, parts.slice(i, i + 1))).reduce(combine, [{}]);
    });
  }
  const field = payload?.field ?? meta?.key;
  if (field === undefined) return [{}];
  const conditions = { [synonyms[field] ?? field]: values.map(valueText) };
  // `tcp dport` implies the protocol, and `th dport` does not.
  const protocol = payload?.protocol ?? "th";
  return [["th", "ip", "ip6", "ether"].includes(protocol) ? conditions : { ...conditions, l4proto: [protocol] }];
}

function valueText(value: NftExpression): string {
  if (typeof value !== "object") return String(value);
  if (value.prefix !== undefined) return `${value.prefix.addr}/${value.prefix.len}`;
  return value.range?.join("-") ?? "";
}
