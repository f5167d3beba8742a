// Puts the WireGuard tunnel's rules into the rule set of one IP family.
import type { Component } from "@triarch/client";
import type { IpFamily, RuleSet } from "@triarch/iptables";
import type { ProxyFlags } from "../flags.ts";
import type { NodeFacts } from "../node-rules.ts";
import type { Ownership } from "../ownership.ts";
import { clampRules, sealRules, tunnelSourceRules } from "./seal-rules.ts";

export interface TunnelRuleInputs {
  readonly flags: ProxyFlags;
  readonly family: IpFamily;
  readonly ownership: Pick<Ownership, "prefix">;
  readonly component: Pick<Component, "logger">;
  readonly facts: NodeFacts;
}

/** The rule sets whose kernel lacks the TCPMSS target. Trying it at every sync would cost a trial each time. */
const withoutClamp = new WeakSet<RuleSet>();

export function setTunnelRules(rules: RuleSet, { flags, family, ownership, component, facts }: TunnelRuleInputs): void {
  const { wireGuard, podCidrs } = facts;
  rules.set("wireguard", sealRules(flags, family, wireGuard));
  const source = wireGuard && tunnelSourceRules(flags, family, { own: wireGuard.own, podCidrs, ...ownership });
  rules.set("wireguard source", source ?? {});
  const onRejected = (error: string): void => {
    withoutClamp.add(rules);
    component.logger.warn({ error }, "cannot limit TCP's segment size, so large segments depend on ICMP errors");
  };
  const clamps = wireGuard !== undefined && !withoutClamp.has(rules);
  rules.set("wireguard clamp", clamps ? clampRules : {}, { section: {}, onRejected });
}
