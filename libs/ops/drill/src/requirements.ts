// What a scenario needs of the cluster and its machines, and what to do about what is missing.
import { readClusterObject } from "@triarch/admin";
import { isReady, keepsStandbys, type Node } from "@triarch/apimachinery";
import { resourceRefs, type KubeClient } from "@triarch/client";
import { nodeFailoverMs } from "@triarch/host-files";
import type { ServerEndpoint } from "@triarch/plans";
import type { MachineState } from "@triarch/supervisor";
import type { Machines } from "./machines.ts";
import type { Requirement } from "./scenario.ts";
import { disposableClass } from "./volume-writer.ts";
import { replaceableAgents } from "./worker-replace.ts";
import { readZones } from "./zone-loss.ts";

export interface Surroundings {
  readonly servers: readonly ServerEndpoint[];
  readonly client: KubeClient;
  readonly machines: Machines;
}

const tools = {
  iptables: "root and iptables",
  strace: "root, strace, and a kernel that allows ptrace",
  faketime: "root and libfaketime",
} as const;
const toolPackages = { iptables: "iptables", strace: "strace", faketime: "libfaketime" } as const;

/** @returns the first one that is not met, as a sentence */
export async function unmetRequirement(needs: readonly Requirement[], where: Surroundings) {
  for (const need of needs) {
    const missing = await whatIsMissing(need, where);
    if (missing !== undefined) return `needs ${missing}`;
  }
  return undefined;
}

async function whatIsMissing(
  need: Requirement,
  { servers, client, machines }: Surroundings,
): Promise<string | undefined> {
  switch (need) {
    case "three servers":
      return servers.length >= 3 ? undefined : "at least three servers";
    case "two nodes": {
      const { items } = await client.list<Node>(resourceRefs.nodes);
      return items.filter(isReady).length >= 2 ? undefined : "at least two ready nodes";
    }
    case "zones": {
      const zones = new Set((await readZones(client)).filter(({ isServer }) => isServer).map(({ zone }) => zone));
      return zones.size >= 2 && !zones.has("") ? undefined : "servers in several zones; start each with --zone";
    }
    case "node failover": {
      const settings = (await readClusterObject(client))?.status?.rollout?.settled ?? {};
      return nodeFailoverMs(settings) === undefined
        ? "node failover; run `triarch config set node-failover 10s`"
        : undefined;
    }
    case "standbys": {
      const { items } = await client.list<Node>(resourceRefs.nodes);
      if (items.filter(isReady).filter(keepsStandbys).length < 2)
        return "two ready nodes of this release that are not hollow";
      return (await disposableClass(client)) === undefined
        ? "a local-path StorageClass that deletes its volumes"
        : undefined;
    }
    case "node pool":
      return (await replaceableAgents(client)).length > 0
        ? undefined
        : "a NodePool that is ready, with a machine that has no local volume";
    default:
      return missingTool(need, await machines.state());
  }
}

function missingTool(tool: keyof typeof tools, state: MachineState): string | undefined {
  if (state[tool] === true) return undefined;
  const hosts = state.lacking?.[tool]?.join(", ");
  return `${tools[tool]}${hosts === undefined ? "" : ` on ${hosts}`}; install the package ${toolPackages[tool]}`;
}
