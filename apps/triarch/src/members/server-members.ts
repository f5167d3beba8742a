// Membership changes on a cluster of separate servers. Servers add themselves; only removal is done from another one.
import { ApiError, resourceRefs } from "@triarch/client";
import { connectWith } from "../data-dir/admin-access.ts";
import type { DirectoryOf } from "../data-dir/data-directory.ts";
import { CommandFailure } from "../errors.ts";
import { recordName } from "../join/host-registry.ts";
import { SupervisorClient } from "../supervisor/supervisor-client.ts";
import type { MemberAccess, MemberView } from "./access.ts";

/** Removes the member, its Node and its host record, which frees its name and address. */
export async function removeServer(
  { spec, paths }: DirectoryOf<"server">,
  access: MemberAccess,
  { id, name }: MemberView,
): Promise<void> {
  if (name === spec.name)
    throw new CommandFailure(`${name} cannot remove itself`, { remedy: "run the command on another server" });
  await access.ask((client) => client.memberRemove(id));
  if (name === "") return;
  const client = await connectWith(paths.kubeconfig, "triarch-member", 30_000);
  const ignoreMissing = (error: unknown): void => {
    if (!(error instanceof ApiError && error.code === 404)) throw error;
  };
  try {
    await client
      .delete(resourceRefs.secrets, { namespace: "kube-system", name: recordName(name) })
      .catch(ignoreMissing);
    await client.delete(resourceRefs.nodes, { name }).catch(ignoreMissing);
  } finally {
    await client.close();
  }
  await new SupervisorClient(paths).refresh().catch(() => undefined); // It also refreshes periodically and at its start.
}
