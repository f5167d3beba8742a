// Enforces NetworkPolicy for this node's pods. Pods and namespaces are watched only once a policy exists.
import { hash } from "node:crypto";
import type { Namespace, NetworkPolicy, Pod } from "@triarch/apimachinery";
import { createInformer, namespaceIndex, resourceRefs } from "@triarch/client";
import type { IpFamily, Section } from "@triarch/iptables";
import { familyOf, planPolicies, policyChain, policyChainPrefix, type PolicyPlan } from "@triarch/packet-rules";
import { systemPlatform } from "@triarch/platform";
import { onNodeChange, podCidrsOf } from "./cluster-state.ts";
import type { ProxyContext } from "./context.ts";
import type { Ownership } from "./ownership.ts";
import { SyncLoop } from "./sync-loop.ts";

export const policySection = "policies";

const ref = {
  group: "networking.k8s.io",
  version: "v1",
  resource: "networkpolicies",
  kind: "NetworkPolicy",
  namespaced: true,
};
const resyncPeriodMs = 600_000;

/** The rules of an earlier process. They stay in force until policies and pods have been listed. */
export function inheritedPolicies({ filterChains }: Ownership): Section {
  const chains = [...filterChains.keys()].filter(
    (chain) => chain === policyChain || chain.startsWith(policyChainPrefix),
  );
  return { filter: { chains, rules: chains.flatMap((chain) => filterChains.get(chain) ?? []) } };
}

/** The loop starts its own informers. */
export function networkPolicyLoop(context: ProxyContext): SyncLoop {
  const { flags, component, client, informers } = context;
  const writers = new Map(flags.clusterCidr.map(familyOf).map((family) => [family, planWriter(context, family)]));
  const { clock, rng, logger, signal } = component;
  const common = { client, clock, rng, logger };
  const policies = createInformer<NetworkPolicy>({ ...common, ref }, { platform: systemPlatform });
  const namespaces = createInformer<Namespace>(
    { ...common, ref: resourceRefs.namespaces },
    { platform: systemPlatform },
  );
  const pods = createInformer<Pod>(
    {
      ...common,
      ref: resourceRefs.pods,
      indexers: { node: (pod) => [pod.spec?.nodeName ?? ""] },
    },
    { platform: systemPlatform },
  );
  const loop = new SyncLoop("network policies", resyncPeriodMs, async () => {
    if (!policies.hasSynced) await policies.start(signal);
    if (!pods.hasSynced && policies.lister.list().length > 0)
      await Promise.all([pods.start(signal), namespaces.start(signal)]);
    for (const [family, write] of writers) {
      const inFamily = (address: string): boolean => familyOf(address) === family;
      const plan = planPolicies(
        {
          family,
          namespaces: namespaces.lister.list(),
          podsIn: (namespace) => pods.lister.byIndex(namespaceIndex, namespace),
          policiesIn: (namespace) => policies.lister.byIndex(namespaceIndex, namespace),
        },
        {
          pods: pods.lister.byIndex("node", flags.nodeName),
          podCidr: podCidrsOf(informers.nodes.lister.get(flags.nodeName)).find(inFamily),
          dnsIps: flags.clusterDns.filter(inFamily),
          digest: (text) => hash("sha256", text),
        },
      );
      write(plan);
    }
  });
  policies.onChange(loop.request);
  namespaces.onChange(loop.request);
  onNodeChange(informers.nodes, loop.request);
  pods.onChange((event) => {
    if (event.type !== "updated" || podFacts(event.object) !== podFacts(event.previous)) loop.request();
  });
  return loop;
}

/** Each policy is a section of its own. If iptables rejects it, its chains stay empty, and so allow nothing. */
function planWriter({ setSection, problems }: ProxyContext, family: IpFamily): (plan: PolicyPlan) => void {
  /** The checksum of each section's rules, so that a rejected one is tried again only after a change. */
  let written = new Map<string, string>();
  return (plan) => {
    const current = new Map<string, string>();
    for (const { object, chains, rules } of plan.policies) {
      const name = `policy ${object.namespace}/${object.name}`;
      current.set(name, hash("sha256", [object.uid, ...chains, ...rules].join("\n")));
      if (current.get(name) === written.get(name)) continue;
      const onRejected = (cause: string): void => {
        const message = `The policy isolates its pods but allows no traffic, because iptables rejected it: ${cause}`;
        problems.report(`${family} ${name}`, [{ object, reason: "RulesRejected", message }]);
      };
      setSection(
        family,
        name,
        { filter: { chains, rules } },
        { section: { filter: { chains, rules: [] } }, onRejected },
      );
    }
    for (const name of written.keys()) {
      if (current.has(name)) continue;
      setSection(family, name, {});
      problems.report(`${family} ${name}`, []);
    }
    written = current;
    setSection(family, policySection, { filter: plan.shared });
    problems.report(`${family} ${policySection}`, plan.problems);
  };
}

function podFacts({ metadata, spec, status }: Pod): string {
  return JSON.stringify([metadata?.labels, spec?.nodeName, status?.podIP, status?.podIPs, status?.phase]);
}
