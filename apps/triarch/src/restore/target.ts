// The members that a restore creates. They get new member and cluster ids, which fences out every old member; the
// names, ports and container labels stay.
import { randomUUID } from "node:crypto";
import { clusterIdOf, memberIdOf, memberIdText, type InitialMember } from "@triarch/etcd-server";
import { peerUrlOf, type ClusterSpec, type MasterSpec } from "../cluster/cluster-spec.ts";
import { asFirstServer, ownEndpoint, type HostSpec } from "../host/host-spec.ts";

export interface Target {
  readonly members: readonly InitialMember[];
  readonly clusterToken: string;
  /** The members' directories, relative to the data directory. */
  readonly stores: readonly string[];
  readonly description?: { readonly file: string; readonly spec: ClusterSpec | HostSpec };
  readonly startCommand: string;
}

/** All masters of a local cluster. */
export function localTarget(old: ClusterSpec): Target {
  const clusterToken = randomUUID();
  const idOf = (master: MasterSpec): bigint => memberIdOf([peerUrlOf(master)], clusterToken);
  const masters = old.masters.map((master) => {
    const founder = { ...master, memberId: memberIdText(idOf(master)) };
    delete founder.joined;
    return founder;
  });
  return {
    members: masters.map((master) => ({ name: master.name, peerUrls: [peerUrlOf(master)], id: idOf(master) })),
    clusterToken,
    stores: masters.map(({ name }) => name),
    description: {
      file: "cluster.json",
      spec: { ...old, masters, storeId: memberIdText(clusterIdOf(masters.map(idOf))) },
    },
    startCommand: "up",
  };
}

/** One server, which the others rejoin. */
export function serverTarget(old: Omit<HostSpec, "servers">): Target {
  const clusterToken = randomUUID();
  return {
    members: [{ name: old.name, peerUrls: [ownEndpoint(old).peerUrl] }],
    clusterToken,
    stores: ["store"],
    description: { file: "host.json", spec: asFirstServer(old, clusterToken) },
    startCommand: "server",
  };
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
export function nextSteps({ startCommand, description }: Target, dataDir: string, kept: string | undefined): string {
  const spec = description?.spec;
  const flags = startCommand.includes("--config") ? "" : ` --data-dir ${dataDir}`;
  const lines = [`Start it with \`triarch ${startCommand}${flags}\`.`];
  if (spec !== undefined && "role" in spec) {
    lines.push(`Then restart every other server with \`triarch server --rejoin --join ${ownEndpoint(spec).apiUrl}\`.`);
  }
  if (kept !== undefined) lines.push(`The previous data is kept in ${kept}.`);
  return lines.join("\n");
}
