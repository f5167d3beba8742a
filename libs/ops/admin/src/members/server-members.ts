// Membership changes on a cluster of separate servers. Servers add themselves; only removal is done from another one.
import type { Secret } from "@triarch/apimachinery";
import { hostRecordName, revokedRecord } from "@triarch/auth";
import { ApiError, resourceRefs } from "@triarch/client";
import { connectWith, type DirectoryOf, type MemberAccess, type MemberView } from "@triarch/data-dir";
import { recordOf, recordSecret } from "@triarch/host";
import { OperationError } from "@triarch/operation";
import { SupervisorClient } from "@triarch/supervisor";

/** Removes the member and its Node, which frees its name and address, and revokes its kubelet's certificate. */
export async function removeServer(
  { spec, paths }: DirectoryOf<"server">,
  access: MemberAccess,
  { id, name }: MemberView,
): Promise<void> {
  if (name === spec.name)
    throw new OperationError("unsupported", `${name} cannot remove itself`, {
      remedy: "run the command on another server",
    });
  await access.request((client) => client.memberRemove(id));
  if (name === "") return;
  const client = await connectWith(paths.kubeconfig, "triarch-member", 30_000);
  const ignoreMissing = (error: unknown): undefined => {
    if (!(error instanceof ApiError && error.code === 404)) throw error;
  };
  try {
    const key = { namespace: "kube-system", name: hostRecordName(name) };
    const secret = await client.get<Secret>(resourceRefs.secrets, key).catch(ignoreMissing);
    const record = secret && recordOf(secret);
    if (record !== undefined) await client.update(resourceRefs.secrets, recordSecret(revokedRecord(record)));
    await client.delete(resourceRefs.nodes, { name }).catch(ignoreMissing);
  } finally {
    await client.close();
  }
  await new SupervisorClient(paths).refresh().catch(() => undefined); // It also refreshes periodically and at its start.
}
