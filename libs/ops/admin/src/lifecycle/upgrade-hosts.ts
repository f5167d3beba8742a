// The hosts as `reviewUpgrade` needs them, from their Host objects and Nodes.
import { isReady, type Node, type Secret } from "@triarch/apimachinery";
import { decodeHostRecord, hostRecordName } from "@triarch/auth";
import { resourceRefs, type KubeClient } from "@triarch/client";
import type { HostFacts } from "@triarch/plans";
import { ignoreNotFound, readHosts, type NamedHostStatus } from "../cluster/objects.ts";
import type { LifecycleState } from "./lifecycle-object.ts";

export async function readUpgradeHosts(client: KubeClient, { healing }: LifecycleState): Promise<readonly HostFacts[]> {
  const [hosts, nodes] = await Promise.all([readHosts(client), client.list<Node>(resourceRefs.nodes)]);
  const readyNodes = new Set(nodes.items.filter(isReady).map(({ metadata }) => metadata?.name));
  const roleOf = ({ name, role, memberRole }: NamedHostStatus): HostFacts["role"] => {
    if (role === "agent") return "agent";
    return memberRole === "learner" || healing?.standbys.some((standby) => standby.name === name) ? "learner" : "voter";
  };
  const facts = hosts.map((host): HostFacts => {
    const { name, state, message, version, installedVersion } = host;
    const known = { name, role: roleOf(host) };
    // The Host of an agent keeps its last state when the agent goes silent.
    const isSilent = state === "Unreachable" || (host.role === "agent" && !readyNodes.has(name));
    const problem = isSilent ? "it does not respond" : message;
    return { ...known, isReady: state === "Ready" && !isSilent, version, installedVersion, problem };
  });
  // An agent that has never reported has a Node but no Host.
  const reporting = new Set(hosts.map(({ name }) => name));
  for (const { metadata: { name = "" } = {} } of nodes.items) {
    if (reporting.has(name) || !(await isAgent(client, name))) continue;
    facts.push({ name, role: "agent", isReady: false, problem: "it does not respond" });
  }
  return facts;
}

/** False for a Node that did not join through triarch. */
async function isAgent(client: KubeClient, name: string): Promise<boolean> {
  const key = { namespace: "kube-system", name: hostRecordName(name) };
  const secret = await client.get<Secret>(resourceRefs.secrets, key).catch(ignoreNotFound);
  return decodeHostRecord(secret?.data?.["host"])?.role === "agent";
}
