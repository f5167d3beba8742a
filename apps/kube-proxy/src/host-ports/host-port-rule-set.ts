import { RuleSet, type RuleSetOptions } from "@triarch/iptables";
import type { ProblemReporter } from "../problem-reporter.ts";
import { HostPortSections } from "./host-port-sections.ts";
import type { HostPortSource } from "./host-port-source.ts";
import { portmapChain, portmapPodChains } from "../migrations.ts";

export interface HostPortRuleSet {
  readonly rules: RuleSet;
  readonly hostPorts: HostPortSections;
}

/** A rule set that also serves hostPorts. It deletes portmap's rules in the transaction that has their replacements. */
export function hostPortRuleSet(
  options: RuleSetOptions,
  source: Pick<HostPortSource, "isAuthoritative" | "pods">,
  problems: ProblemReporter,
): HostPortRuleSet {
  const rules: RuleSet = new RuleSet({
    ...options,
    foreignChains: (table, kernel) => {
      if (table !== "nat") return {};
      // The list may have changed since the rules were planned.
      const isReplaced = source.isAuthoritative && hostPorts.hasPlanned(source.pods);
      return {
        needed: hostPorts.ports.size > 0 ? [portmapChain] : [],
        obsolete: isReplaced ? portmapPodChains(kernel) : [],
      };
    },
  });
  const hostPorts = new HostPortSections(rules, problems);
  return { rules, hostPorts };
}
