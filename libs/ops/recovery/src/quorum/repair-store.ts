// Rebuilds the damaged store of a cluster that has one voter.
import { join } from "node:path";
import { openAdminAccess } from "@triarch/cluster-api";
import { salvageMember, type StoreMember } from "@triarch/etcd-server";
import { requireDataDirectory, type DirectoryOf } from "@triarch/host-files";
import { messageOf, OperationError } from "@triarch/reporting";
import type { Platform, WithPlatform } from "@triarch/platform";
import { deploymentOf, type Deployment } from "../stores/deployment.ts";
import {
  rebuild,
  requireConfirmation,
  requireNoQuorum,
  restoreRemedy,
  type RebuildOptions,
  type Rebuilt,
} from "./rebuild.ts";
import { withStoreMembers } from "../stores/store-servers.ts";
import { loneTarget, type Target } from "../stores/target.ts";
import { openWorkspace } from "../stores/workspace.ts";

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
  { platform }: WithPlatform,
): Promise<RepairResult> {
  const { progress, confirm, signal } = options;
  await using workspace = await openWorkspace(platform, dataDir);
  if (workspace.resumed) return { kind: "resumed" };
  const directory = await requireDataDirectory(dataDir, ["local", "server", "standalone", "member"], { platform });
  const { servers, stores, learnersRejoin, target } = repairable(platform, directory);
  // Several stores are a case for `recover`.
  requireSingle(stores);
  await workspace.lockStores();
  const file = join(workspace.scratch, "salvaged.db");
  const [store = directory.paths.root] = stores;
  const salvaging = salvageMember({ dataDir: store, scratchDir: workspace.scratch, output: file }, { platform });
  const { members, damage, revision } = await salvaging.catch((cause: unknown) => {
    requireSingle(servers);
    const message = `the store cannot be repaired: ${messageOf(cause)}`;
    throw new OperationError("damaged", message, { remedy: restoreRemedy, cause });
  });
  requireSingle(learnersRejoin ? members.filter(({ isLearner }) => !isLearner) : members);
  if (damage.length === 0) return { kind: "intact", revision };
  // The damage may hide a later join.
  if (servers.length > 1) await requireNoQuorum(await openAdminAccess(dataDir, { platform }));
  await requireConfirmation(confirm({ damage, revision }), signal);
  const own = directory.kind === "local" || directory.kind === "server" ? directory : undefined;
  const source = { operation: "repair", file, directory: own, progress, signal } as const;
  return await rebuild(platform, workspace, target(members), source);
}

interface Repairable extends Pick<Deployment, "servers" | "learnersRejoin"> {
  readonly stores: readonly string[];
  readonly target: (members: readonly StoreMember[]) => Target;
}

/** A directory without a supervisor is itself the store. */
function repairable(
  platform: Platform,
  directory: DirectoryOf<"local" | "server" | "standalone" | "member">,
): Repairable {
  if (directory.kind !== "local" && directory.kind !== "server") {
    const { kind, paths } = directory;
    return { servers: [], stores: [paths.root], learnersRejoin: false, target: (members) => loneTarget(kind, members) };
  }
  const { servers, stores, learnersRejoin, target } = deploymentOf(directory);
  return {
    servers,
    stores: [...stores.values()],
    learnersRejoin,
    target: (members) => target(platform, withStoreMembers(servers, members)),
  };
}

function requireSingle(members: readonly unknown[]): void {
  if (members.length <= 1) return;
  throw new OperationError("unsupported", `repair is for a single member, and this cluster has ${members.length}`, {
    remedy: "replace the damaged member, or run `triarch recover` if a majority is damaged; nothing was changed",
  });
}
