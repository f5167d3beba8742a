// After a reboot, pods may run before the API responds, and the kernel has no rules until then. Those of a sealed host
// are therefore written at the start, for the peers that it last had.
import type { Component } from "@triarch/client";
import { type IpFamily, RuleSet } from "@triarch/iptables";
import type { ProxyFlags } from "../flags.ts";
import type { Ownership } from "../ownership.ts";
import { isSealChain, sealedMarker, sealJumps, sealRules, type TunnelFacts } from "./seal-rules.ts";

export interface EarlySealOptions {
  readonly flags: ProxyFlags;
  readonly family: IpFamily;
  readonly ownership: Pick<Ownership, "filterChains">;
  readonly component: Pick<Component, "logger">;
}

/** The rules of an earlier process stay, because the stored peers may be older. */
export async function sealEarly(facts: TunnelFacts, options: EarlySealOptions): Promise<void> {
  const { flags, family, ownership, component } = options;
  if (!facts.isSealed || ownership.filterChains.has(sealedMarker)) return;
  const rules = new RuleSet({ family, jumps: sealJumps, owns: isSealChain });
  rules.set("wireguard", sealRules(flags, family, facts));
  // The first full sync writes them too, and reports its failure in the readiness check.
  await rules.commit().catch((error: unknown) => {
    component.logger.error({ error: String(error), family }, "cannot drop unencrypted pod traffic yet");
  });
}
