// Membership changes on a cluster of separate servers. Servers add themselves; only removal is done from another one.
import {
  type ClusterConnection,
  type ClusterView,
  MemberAccess,
  type MemberView,
  recordOf,
  recordSecret,
} from "@triarch/cluster-api";
import type { Secret } from "@triarch/apimachinery";
import { hostRecordName, revokedRecord } from "@triarch/auth";
import { retry, type RetryPolicy, type Timers } from "@triarch/base";
import { resourceRefs, type KubeClient } from "@triarch/client";
import { messageOf, OperationError, type Progress } from "@triarch/reporting";
import { SupervisorClient } from "@triarch/supervisor";
import { ignoreNotFound, isTransient } from "../cluster/objects.ts";
import { drainNode } from "../lifecycle/drain.ts";
import { needsEvacuation } from "./evacuation.ts";
import { leftClaimsNote } from "./left-claims.ts";

/** The removed server may write its own record at the same moment, or receive a request while it stops. */
const throughRemoval: RetryPolicy = { attemptsMax: 10, pauseMs: 250, isTransient };

export interface RemovalOptions {
  readonly progress: Progress;
  readonly signal: AbortSignal;
  /** Its volumes stay on it, and their pods wait. */
  readonly leaveVolumes?: boolean | undefined;
}

const evacuationMsMax = 3_600_000;

/**
 * Moves the volumes that have standbys to other nodes, if the server still runs. Then it
 * removes the member and its Node, which frees its name and address, and revokes its kubelet's certificate.
 * It deletes no file and no claim, so the host has its volumes again if it rejoins.
 */
export async function removeServer(
  cluster: ClusterConnection,
  { id, name }: MemberView,
  options: RemovalOptions,
): Promise<ClusterView> {
  const { directory } = cluster;
  const others = cluster.servers.filter((server) => server.name !== name);
  if (others.length === 0)
    throw new OperationError("unsupported", `${name} is the only server`, { remedy: "join another one first" });
  if (directory?.kind === "server" && name === directory.spec.name)
    throw new OperationError("unsupported", `${name} cannot remove itself`, {
      remedy: "run the command on another server",
    });
  if (name !== "" && options.leaveVolumes !== true) await evacuate(cluster, name, options);
  const access = MemberAccess.of({ ...cluster, servers: others });
  await access.remove(id);
  if (name !== "") await revokeHost(cluster, name, options.progress);
  // It also refreshes periodically and at its start.
  if (directory !== undefined)
    await new SupervisorClient(directory.paths, { platform: cluster.platform }).refresh().catch(() => undefined);
  return access.viewAfterChange();
}

async function evacuate(cluster: ClusterConnection, name: string, { progress, signal }: RemovalOptions): Promise<void> {
  const client = await cluster.connect("triarch-member", 30_000);
  try {
    // The removal may be what repairs the API, and it deletes no file.
    const isNeeded = await needsEvacuation(client, name).catch((error: unknown) => {
      progress.note(`the volumes of ${name} stay on it, because they cannot be listed: ${messageOf(error)}`);
    });
    if (isNeeded !== true) return;
    const remedy = `it is still a member; correct that and repeat the command, pass --leave-volumes, or run \`kubectl uncordon ${name}\``;
    await drainNode(
      client,
      name,
      { timeoutMs: evacuationMsMax, progress, signal, movesAllVolumes: true, remedy },
      cluster,
    );
  } finally {
    await client.close();
  }
}

async function revokeHost(
  { connect }: ClusterConnection,
  name: string,
  progress?: Pick<Progress, "note">,
): Promise<void> {
  const client = await connect("triarch-member", 30_000);
  try {
    await removeHostObjects(client, name);
    // The removal is complete, and `triarch status` names them too.
    const note = await leftClaimsNote(client, name).catch(() => undefined);
    if (note !== undefined) progress?.note(note);
  } finally {
    await client.close();
  }
}

export function removeHostObjects(
  client: Pick<KubeClient, "get" | "update" | "delete">,
  name: string,
  timers?: Timers,
): Promise<void> {
  const key = { namespace: "kube-system", name: hostRecordName(name) };
  const attempt = async (): Promise<void> => {
    const secret = await client.get<Secret>(resourceRefs.secrets, key).catch(ignoreNotFound);
    const record = secret && recordOf(secret);
    if (record !== undefined) await client.update(resourceRefs.secrets, recordSecret(revokedRecord(record)));
    await client.delete(resourceRefs.nodes, { name }).catch(ignoreNotFound);
  };
  return retry(attempt, throughRemoval, timers);
}
