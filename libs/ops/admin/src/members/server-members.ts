// Membership changes on a cluster of separate servers. Servers add themselves; only removal is done from another one.
import type { Secret } from "@triarch/apimachinery";
import { hostRecordName, revokedRecord } from "@triarch/auth";
import { ApiError, resourceRefs, type KubeClient } from "@triarch/client";
import { MemberAccess, type ClusterConnection, type ClusterView, type MemberView } from "@triarch/data-dir";
import { recordOf, recordSecret } from "@triarch/host";
import { OperationError } from "@triarch/operation";
import { SupervisorClient } from "@triarch/supervisor";
import { ignoreNotFound } from "../cluster/objects.ts";

const revokeAttemptsMax = 5;

/** Removes the member and its Node, which frees its name and address, and revokes its kubelet's certificate. */
export async function removeServer(cluster: ClusterConnection, { id, name }: MemberView): Promise<ClusterView> {
  const { directory } = cluster;
  const others = cluster.servers.filter((server) => server.name !== name);
  if (others.length === 0)
    throw new OperationError("unsupported", `${name} is the only server`, { remedy: "join another one first" });
  if (directory?.kind === "server" && name === directory.spec.name)
    throw new OperationError("unsupported", `${name} cannot remove itself`, {
      remedy: "run the command on another server",
    });
  const access = MemberAccess.of({ ...cluster, servers: others });
  await access.request((client) => client.memberRemove(id));
  if (name !== "") await revokeHost(cluster, name);
  // It also refreshes periodically and at its start.
  if (directory !== undefined) await new SupervisorClient(directory.paths).refresh().catch(() => undefined);
  return access.view();
}

async function revokeHost({ connect }: ClusterConnection, name: string): Promise<void> {
  const client = await connect("triarch-member", 30_000);
  try {
    await revokeRecord(client, name);
    await client.delete(resourceRefs.nodes, { name }).catch(ignoreNotFound);
  } finally {
    await client.close();
  }
}

/** The server may write its own record at the same moment, and its member is already gone, so a conflict is retried. */
export async function revokeRecord(client: Pick<KubeClient, "get" | "update">, name: string): Promise<void> {
  const key = { namespace: "kube-system", name: hostRecordName(name) };
  for (let attempt = 1; ; attempt++) {
    const secret = await client.get<Secret>(resourceRefs.secrets, key).catch(ignoreNotFound);
    const record = secret && recordOf(secret);
    if (record === undefined) return;
    try {
      await client.update(resourceRefs.secrets, recordSecret(revokedRecord(record)));
      return;
    } catch (error) {
      if (!(error instanceof ApiError && error.code === 409) || attempt === revokeAttemptsMax) throw error;
    }
  }
}
