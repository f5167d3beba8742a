// The hosts as `reviewUpgrade` needs them, from their Host objects and Nodes.
import type { Node, Secret } from "@triarch/apimachinery";
import { decodeHostRecord, hostRecordName } from "@triarch/auth/internal";
import { resourceRefs, type KubeClient } from "@triarch/client/internal";
import type { HostFacts } from "@triarch/host-plan";
import { ignoreNotFound, readHosts, type NamedHostStatus } from "../cluster/objects.ts";
import type { LifecycleState } from "./lifecycle-object.ts";

/** @param outdated the servers that run 0.2.0, whose Host objects say only that they are unreachable */
export async function readUpgradeHosts(
  client: KubeClient,
  { healing }: LifecycleState,
  outdated: readonly string[],
): Promise<readonly HostFacts[]> {
  const [hosts, nodes] = await Promise.all([readHosts(client), client.list<Node>(resourceRefs.nodes)]);
  const readyNodes = new Set(nodes.items.filter(isNodeReady).map(({ metadata }) => metadata?.name));
  const roleOf = ({ name, role, memberRole }: NamedHostStatus): HostFacts["role"] => {
    if (role === "agent") return "agent";
    return memberRole === "learner" || healing?.standbys.some((standby) => standby.name === name) ? "learner" : "voter";
  };
  const facts = hosts.map((host): HostFacts => {
    const { name, state, message, version, installedVersion } = host;
    const known = { name, role: roleOf(host) };
    if (outdated.includes(name)) return { ...known, isReady: true, version: "0.2.0" };
    // The Host of an agent keeps its last state when the agent goes silent.
    const isSilent = state === "Unreachable" || (host.role === "agent" && !readyNodes.has(name));
    const problem = isSilent ? "it does not respond" : message;
    return { ...known, isReady: state === "Ready" && !isSilent, version, installedVersion, problem };
  });
  // An agent of 0.2.0 sends no report, so it has a Node but no Host.
  const reporting = new Set(hosts.map(({ name }) => name));
  for (const { metadata: { name = "" } = {} } of nodes.items) {
    if (reporting.has(name) || !(await isAgent(client, name))) continue;
    const state = readyNodes.has(name)
      ? { isReady: true, version: "0.2.0" }
      : { isReady: false, problem: "it does not respond" };
    facts.push({ name, role: "agent", ...state });
  }
  return facts;
}

/** False for a Node that did not join through triarch. */
async function isAgent(client: KubeClient, name: string): Promise<boolean> {
  const key = { namespace: "kube-system", name: hostRecordName(name) };
  const secret = await client.get<Secret>(resourceRefs.secrets, key).catch(ignoreNotFound);
  return decodeHostRecord(secret?.data?.["host"])?.role === "agent";
}

function isNodeReady({ status }: Node): boolean {
  return status?.conditions?.some(({ type, status: value }) => type === "Ready" && value === "True") === true;
}
