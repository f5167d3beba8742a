// Changes of the store's membership. Each returns the members afterwards.
import {
  findMember,
  MemberAccess,
  openAdminAccess,
  openCluster,
  type AccessOptions,
  type ClusterView,
} from "@triarch/cluster-api";
import type { ServerSpec } from "@triarch/host-files";
import { OperationError, usageError, type Progress } from "@triarch/reporting";
import type { Platform, WithPlatform } from "@triarch/platform";
import { addLocalMember, removeLocalMember, replaceLocalMember, type LocalCluster } from "@triarch/host";
import { removeServer } from "./server-members.ts";

export interface MemberChangeOptions extends AccessOptions {
  /** Of a local server that is started, until the cluster stops. */
  readonly logLevel?: string | undefined;
  readonly progress: Progress;
  readonly signal: AbortSignal;
  readonly deleteData?: boolean;
  readonly leaveVolumes?: boolean;
}

/** Starts another server of a local cluster. */
export async function addMember(
  name: string,
  options: MemberChangeOptions & { readonly promote: boolean },
  { platform }: WithPlatform,
): Promise<ClusterView> {
  const cluster = await localCluster(platform, options);
  await addLocalMember(cluster, name, options, { platform });
  return cluster.access.view();
}

export async function promoteMember(
  nameOrId: string,
  options: AccessOptions,
  { platform }: WithPlatform,
): Promise<ClusterView> {
  const access = await MemberAccess.open(options, { platform });
  const { id } = findMember(await access.view(), nameOrId);
  await access.request((client) => client.memberPromote(id));
  return access.view();
}

export async function removeMember(
  nameOrId: string,
  options: MemberChangeOptions,
  { platform }: WithPlatform,
): Promise<ClusterView> {
  const cluster = options.endpoints === undefined ? await openCluster(options, { platform }) : undefined;
  if (cluster?.directory?.kind === "local") {
    const local = await localCluster(platform, options);
    const server = findServer(local, nameOrId);
    if (server === undefined) await removeBareMember(platform, nameOrId, options);
    else await removeLocalMember(local, server, { deleteData: options.deleteData === true }, { platform });
  } else {
    if (options.deleteData === true)
      throw usageError(
        "--delete-data applies only to a local cluster",
        "run `triarch down --delete-data` on the removed host",
      );
    if (cluster !== undefined)
      return removeServer(cluster, findMember(await MemberAccess.of(cluster).view(), nameOrId), options);
    await removeBareMember(platform, nameOrId, options);
  }
  // The endpoints are read again, without the removed server.
  return (await MemberAccess.open(options, { platform })).viewAfterChange();
}

/** A member that no supervisor runs. */
async function removeBareMember(platform: Platform, nameOrId: string, options: AccessOptions): Promise<void> {
  const access = await MemberAccess.open(options, { platform });
  await access.remove(findMember(await access.view(), nameOrId).id);
}

/** Replaces a server of a local cluster with an empty one. */
export async function replaceServer(
  name: string,
  options: MemberChangeOptions,
  { platform }: WithPlatform,
): Promise<ClusterView> {
  const cluster = await localCluster(platform, options);
  const server = findServer(cluster, name);
  if (server === undefined) {
    throw new OperationError("notFound", `there is no server ${name} in this cluster`, {
      remedy: `the servers are ${cluster.spec.masters.map((known) => known.name).join(", ")}`,
    });
  }
  await replaceLocalMember(cluster, server, { ...options, deleteData: options.deleteData === true }, { platform });
  return cluster.access.view();
}

async function localCluster(
  platform: Platform,
  { endpoints, kubeconfig, dataDir, progress, signal }: MemberChangeOptions,
): Promise<LocalCluster> {
  if (endpoints !== undefined)
    throw usageError(
      "only the local cluster's processes can be started from here",
      "leave --endpoints out, or use --config-only on other machines",
    );
  const cluster = kubeconfig === undefined ? await openAdminAccess(dataDir, { platform }) : undefined;
  if (cluster?.directory.kind !== "local") {
    throw usageError(
      "a server joins from its own machine",
      "run `triarch member remove NAME` for a lost server, then `triarch token create --role server` and the command that it prints",
    );
  }
  const { spec, paths } = cluster.directory;
  return { spec, paths, access: MemberAccess.of(cluster), progress, signal };
}

function findServer({ spec }: LocalCluster, nameOrId: string): ServerSpec | undefined {
  return spec.masters.find(({ name, memberId }) => name === nameOrId || memberId === nameOrId);
}
