// The scenario `zone-loss`: every server and kubelet of one zone stops at once.
import type { KubeClient, KubeObject } from "@triarch/client";
import { objectsGroup, type HostStatus } from "@triarch/cluster-api";
import type { Drill, Scenario } from "./scenario.ts";
import { isThisMachine } from "./server-loss.ts";

export interface ZonedHost {
  readonly name: string;
  readonly zone: string;
  readonly isServer: boolean;
  readonly isVoter: boolean;
}

export const zoneLoss: Scenario = {
  name: "zone-loss",
  description: "freeze every server and kubelet of one zone; the other zones must keep the quorum",
  needs: ["three servers", "zones", "iptables"],
  losesServers: true,
  run: async (drill) => {
    const hosts = await readZones(drill.client);
    const zone = zoneToLose(hosts, drill);
    const lost = hosts.filter((host) => host.zone === zone);
    const servers = drill.servers.filter(({ name }) => lost.some((host) => host.name === name));
    const agents = lost.filter(({ isServer }) => !isServer);
    await drill.together([
      ...servers.map((server) => drill.loseServer(server)),
      ...agents.map(({ name }) => drill.inject({ component: "kubelet", owner: name }, { kind: "hang" })),
    ]);
    if (servers.includes(drill.leader)) await drill.awaitNewLeader();
  },
};

export async function readZones(client: KubeClient): Promise<readonly ZonedHost[]> {
  const ref = { group: objectsGroup, version: "v1alpha1", namespaced: false, resource: "hosts", kind: "Host" };
  const { items } = await client.list<KubeObject & { readonly status?: HostStatus }>(ref);
  return items.map(({ metadata, status }) => ({
    name: metadata?.name ?? "",
    zone: status?.zone ?? "",
    isServer: status?.role === "server",
    isVoter: status?.memberRole === "leader" || status?.memberRole === "voter",
  }));
}

/** The leader's zone, unless the drill runs there. @throws Error if the cluster would not survive the loss of some zone */
export function zoneToLose(
  hosts: readonly ZonedHost[],
  { servers, leader }: Pick<Drill, "servers" | "leader">,
): string {
  const voters = hosts.filter(({ isVoter }) => isVoter);
  for (const [zone, inZone] of Map.groupBy(voters, (voter) => voter.zone)) {
    if (inZone.length * 2 >= voters.length) {
      const share = `${inZone.length} of ${voters.length} voters`;
      throw new Error(`zone ${zone} holds ${share}, so its loss would end the quorum; no fault was injected`);
    }
  }
  const zoneOf = (name: string): string => hosts.find((host) => host.name === name)?.zone ?? "";
  const own = servers.filter(isThisMachine).map(({ name }) => zoneOf(name));
  const zone = [leader, ...servers].map(({ name }) => zoneOf(name)).find((candidate) => !own.includes(candidate));
  if (zone === undefined) throw new Error("this drill would cut itself off; run it on another machine");
  return zone;
}
