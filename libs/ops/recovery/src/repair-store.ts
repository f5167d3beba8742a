// Rebuilds the damaged store of a cluster that has one voter.
import { join } from "node:path";
import { openAdminAccess, serversOf } from "@triarch/access";
import { salvageMember } from "@triarch/etcd-server";
import { requireDataDirectory, type DirectoryOf } from "@triarch/host-files";
import { messageOf, OperationError } from "@triarch/operation";
import { systemPlatform, type OnPlatform } from "@triarch/platform";
import {
  rebuild,
  requireConfirmation,
  requireNoQuorum,
  restoreRemedy,
  targetOfDirectory,
  type RebuildOptions,
  type Rebuilt,
} from "./rebuild.ts";
import { withStoreMembers } from "./store-servers.ts";
import { loneTarget } from "./target.ts";
import { openWorkspace } from "./workspace.ts";

/** What the operator confirms. */
export interface RepairPlan {
  readonly damage: readonly string[];
  /** The last revision that the repair keeps. */
  readonly revision: number;
}

export type RepairResult =
  { readonly kind: "resumed" } | { readonly kind: "intact"; readonly revision: number } | Rebuilt;

/**
 * Keeps everything up to the damage in the WAL, and replays the WAL over a damaged LevelDB log.
 *
 * @throws OperationError "unsupported" | "damaged" | "notConfirmed", all before anything is changed
 */
export async function repairStore(
  dataDir: string,
  options: RebuildOptions<RepairPlan>,
  { platform = systemPlatform }: OnPlatform = {},
): Promise<RepairResult> {
  const { progress, confirm, signal } = options;
  await using workspace = await openWorkspace(platform, dataDir);
  if (workspace.resumed) return { kind: "resumed" };
  const directory = await requireDataDirectory(dataDir, ["local", "server", "standalone", "member"], { platform });
  // A local cluster's description lists every master, and several stores are a case for `recover`.
  if (directory.kind === "local") requireSingle(directory.spec.masters);
  await workspace.lockStores();
  const file = join(workspace.scratch, "salvaged.db");
  const salvaging = salvageMember(
    { dataDir: storeOf(directory), scratchDir: workspace.scratch, output: file },
    { platform },
  );
  const { members, damage, revision } = await salvaging.catch((cause: unknown) => {
    if (directory.kind === "server") requireSingle(directory.spec.servers);
    const message = `the store cannot be repaired: ${messageOf(cause)}`;
    throw new OperationError("damaged", message, { remedy: restoreRemedy, cause });
  });
  // Only a server's learners rejoin by themselves.
  requireSingle(directory.kind === "server" ? members.filter(({ isLearner }) => !isLearner) : members);
  if (damage.length === 0) return { kind: "intact", revision };
  // The damage may hide a later join.
  if (directory.kind === "server" && directory.spec.servers.length > 1) {
    await requireNoQuorum(await openAdminAccess(dataDir, { platform }));
  }
  await requireConfirmation(confirm({ damage, revision }), signal);
  const target =
    directory.kind === "local" || directory.kind === "server"
      ? targetOfDirectory(platform, directory, withStoreMembers(serversOf(directory), members))
      : loneTarget(directory.kind, members);
  return await rebuild(platform, workspace, target, { operation: "repair", file, progress, signal });
}

function storeOf(directory: DirectoryOf<"local" | "server" | "standalone" | "member">): string {
  if (directory.kind === "server") return directory.paths.store;
  const [master] = directory.kind === "local" ? directory.spec.masters : [];
  return master === undefined ? directory.paths.root : directory.paths.member(master.name);
}

function requireSingle(members: readonly unknown[]): void {
  if (members.length <= 1) return;
  throw new OperationError("unsupported", `repair is for a single member, and this cluster has ${members.length}`, {
    remedy: "replace the damaged member, or run `triarch recover` if a majority is damaged; nothing was changed",
  });
}
