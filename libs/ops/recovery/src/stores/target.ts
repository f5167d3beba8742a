// The members that a restore creates. They get new member and cluster ids, which fences out every old member; the
// names, ports and container labels stay.
import { assertDefined } from "@triarch/base";
import { clusterIdOf, memberIdOf, memberIdText, type InitialMember } from "@triarch/etcd-server";
import {
  asFirstServer,
  idsOf,
  noMemberState,
  ownEndpoint,
  peerUrlOf,
  withNewIncarnation,
  type ClusterSpec,
  type HostSpec,
  type ServerSpec,
  type OriginalCluster,
} from "@triarch/host-files";
import { storeOwner } from "@triarch/plans";
import type { Platform } from "@triarch/platform";

export interface Target {
  readonly members: readonly InitialMember[];
  readonly clusterToken: string;
  /** The members' directories, relative to the data directory. */
  readonly stores: readonly string[];
  /** The owner that each store is tagged with, in the order of `stores`. A bare member has none. */
  readonly owners?: readonly string[];
  readonly description?: { readonly file: string; readonly spec: ClusterSpec | HostSpec };
  readonly startCommand: string;
}

/** All servers of a local cluster. */
export function localTarget(platform: Platform, old: ClusterSpec): Target {
  const clusterToken = platform.random.uuid();
  const idOf = (server: ServerSpec): bigint => memberIdOf([peerUrlOf(server)], clusterToken);
  const servers = old.masters.map((server) => {
    const memberId = memberIdText(idOf(server));
    return { ...server, ...noMemberState, storeState: "tagged" as const, memberId, joined: undefined };
  });
  const storeId = clusterIdOf(servers.map(idOf));
  return {
    members: servers.map((server) => ({ name: server.name, peerUrls: [peerUrlOf(server)], id: idOf(server) })),
    clusterToken,
    stores: servers.map(({ name }) => name),
    owners: servers.map((server) => storeOwner({ storeId: storeId.toString(16), id: idOf(server).toString(16) })),
    description: {
      file: "cluster.json",
      spec: {
        ...old,
        masters: servers,
        sharedSettings: { shared: old.sharedSettings?.shared },
        storeId: memberIdText(storeId),
      },
    },
    startCommand: "up",
  };
}

/** One server, which the others rejoin. @param old what the directory held before */
export function serverTarget(platform: Platform, server: Omit<HostSpec, "servers">, old: HostSpec | undefined): Target {
  const clusterToken = platform.random.uuid();
  const spec = withNewIncarnation(asFirstServer(server, clusterToken, "restored"), old, platform.clock.nowMs());
  return {
    members: [{ name: server.name, peerUrls: [ownEndpoint(server).peerUrl] }],
    clusterToken,
    stores: ["store"],
    owners: [storeOwner(idsOf(assertDefined(spec.store, "a restored server has a member"), spec.name))],
    description: { file: "host.json", spec: { ...spec, storeState: "tagged" } },
    startCommand: "server",
  };
}

/** Makes a server look for the original again at its first start. A local cluster has another id than any original, and no address of it. */
export function withOriginal(target: Target, original: OriginalCluster | undefined): Target {
  const { description } = target;
  if (description === undefined || !("role" in description.spec)) return target;
  return { ...target, description: { ...description, spec: { ...description.spec, original } } };
}

/** A single member whose identity is configured elsewhere. It has no peers to fence out. */
export function loneTarget(kind: "standalone" | "member", members: readonly InitialMember[]): Target {
  return {
    members,
    clusterToken: "",
    stores: ["."],
    startCommand: kind === "standalone" ? "api" : "server --config FILE",
  };
}

/** What the operator does after a restore. */
export function nextSteps(
  { startCommand, description }: Target,
  dataDir: string,
  kept: readonly string[],
  { isCopy = false } = {},
): string {
  const spec = description?.spec;
  const flags = startCommand.includes("--config") ? "" : ` --data-dir ${dataDir}`;
  // The example would wait for ever in a held namespace.
  const example = isCopy && startCommand === "up" ? " --no-example" : "";
  const lines = [
    startCommand === "server"
      ? `If this machine has the unit, start it with \`systemctl start triarch-server\`.\n` +
        `On a new machine, run \`triarch service install server${flags}\` with the flags that the old server had, such as --worker.\n` +
        `Without systemd, run \`triarch server${flags}\`.`
      : `Start it with \`triarch ${startCommand}${flags}${example}\`.`,
  ];
  if (spec !== undefined && "role" in spec && spec.store !== undefined && !isCopy) {
    lines.push(
      spec.formerServers?.length
        ? "The other servers rejoin by themselves when they reach it, and keep their old stores aside."
        : `To add a surviving server, run \`triarch service install server --rejoin --join ${ownEndpoint(spec).apiUrl}\` on it.`,
    );
  }
  if (kept.length > 0) lines.push(`The previous data is kept in ${kept.join(" and ")}.`);
  return lines.join("\n");
}
