// Applies routing rules with `ip rule`, changing only what differs from the kernel's state.
import type { IpFamily } from "@triarch/apimachinery";
import { hostNames, networkReader, runCommand, type IpRule } from "@triarch/machine";
import type { Platform } from "@triarch/platform";
import type { RoutingRule } from "./route-plan.ts";

const { wireGuardTables: tables, wireGuardRulePriorities: priorities } = hostNames;

/** The further fields that `ip -json -N rule` prints. */
interface KernelRule extends IpRule {
  readonly srclen?: number;
  readonly iif?: string;
  readonly ipproto?: string;
  readonly sport?: number;
  readonly dport?: number;
  readonly goto?: number;
  readonly nop?: null;
}

/**
 * Adds the rules in their order, so that no packet enters the tunnel before its exception exists.
 * @throws CommandError
 */
export async function syncRoutingRules(
  platform: Platform,
  family: IpFamily,
  rules: readonly RoutingRule[],
): Promise<void> {
  const listed: readonly KernelRule[] = await networkReader(platform).routingRules(family);
  const present = listed.flatMap((rule) => ownRule(rule) ?? []).map(ruleText);
  const wanted = rules.map(ruleText);
  const obsolete = present.filter((rule) => !wanted.includes(rule));
  const commands = [
    ...obsolete.toReversed().map((rule) => `rule del ${rule}`),
    // systemd-networkd removes the rules of every other protocol when it starts.
    ...wanted.filter((rule) => !present.includes(rule)).map((rule) => `rule add ${rule} protocol kernel`),
  ];
  if (commands.length === 0) return;
  const args = [family === "IPv4" ? "-4" : "-6", "-force", "-batch", "-"];
  await runCommand("ip", args, { input: `${commands.join("\n")}\n`, platform });
}

/** @returns undefined for another program's rule, even at one of our priorities */
function ownRule(rule: KernelRule): RoutingRule | undefined {
  const action = actionOf(rule);
  if (action === undefined || !Object.values<number>(priorities).includes(rule.priority)) return undefined;
  return {
    priority: rule.priority,
    from: rangeOf(rule.src, rule.srclen),
    to: rangeOf(rule.dst, rule.dstlen),
    isLocal: rule.iif === "lo",
    protocol: rule.ipproto === undefined ? undefined : Number(/\d+$/.exec(rule.ipproto)?.[0]),
    sourcePort: rule.sport,
    destinationPort: rule.dport,
    action,
  };
}

function actionOf(rule: KernelRule): string | undefined {
  if (rule.goto === priorities.end) return `goto ${rule.goto}`;
  if (Object.values<number>(tables).includes(Number(rule.table))) return `lookup ${rule.table}`;
  return "nop" in rule && rule.priority === priorities.end ? "nop" : undefined;
}

function rangeOf(address: string | undefined, length: number | undefined): string | undefined {
  if (address === undefined || address === "all") return undefined;
  return length === undefined ? address : `${address}/${length}`;
}

function ruleText({ priority, from, to, isLocal, protocol, sourcePort, destinationPort, action }: RoutingRule): string {
  const iif = isLocal === true ? "lo" : undefined;
  const selectors = Object.entries({ from, to, iif, ipproto: protocol, sport: sourcePort, dport: destinationPort });
  const words = selectors.flatMap(([name, value]) => (value === undefined ? [] : [name, value]));
  return ["pref", priority, ...words, action].join(" ");
}
