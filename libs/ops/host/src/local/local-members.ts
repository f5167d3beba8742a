// `member add`, `remove` and `replace` on a local cluster: checks that the change is safe, passes it to the supervisor,
// and waits for the result. An interrupted command changes nothing, because the supervisor finishes the change.
import type { ClusterView, MemberAccess, MemberView } from "@triarch/cluster-api";
import { peerUrlOf, type ClusterPaths, type ClusterSpec, type ServerSpec } from "@triarch/host-files";
import { OperationError, type Progress } from "@triarch/reporting";
import type { Platform, WithPlatform } from "@triarch/platform";
import { SupervisorClient } from "@triarch/supervisor";
import { storeAllowanceMs } from "./store-allowance.ts";
import { waitForHosts } from "./wait.ts";

const catchUpTimeoutMs = 120_000;

export interface LocalCluster {
  readonly spec: ClusterSpec;
  readonly paths: ClusterPaths;
  readonly access: MemberAccess;
  readonly progress: Progress;
  readonly signal: AbortSignal;
}

/** Another server starts as a learner, and votes once it has caught up. */
export async function addLocalMember(
  cluster: LocalCluster,
  name: string,
  { promote, logLevel }: { readonly promote: boolean; readonly logLevel?: string | undefined },
  { platform }: WithPlatform,
): Promise<void> {
  const supervisor = await requireSupervisor(platform, cluster.paths);
  if (!cluster.spec.masters.some((server) => server.name === name)) requireRoomForLearner(await cluster.access.view());
  await cluster.progress.step(`Adding ${name} as a learner`, () =>
    supervisor.call("add-server", { name, promote, logLevel }),
  );
  await waitUntilReady(platform, cluster, name, promote ? "Catching up and promoting it" : "Catching up");
}

/** Takes a server out of the store and stops its processes. */
export async function removeLocalMember(
  cluster: LocalCluster,
  { name }: ServerSpec,
  { deleteData }: { readonly deleteData: boolean },
  { platform }: WithPlatform,
): Promise<void> {
  const { access, progress } = cluster;
  const supervisor = await requireSupervisor(platform, cluster.paths);
  const member = memberOf(cluster, await access.view(), name);
  if (member !== undefined) await progress.step(`Removing ${name}`, () => access.remove(member.id));
  await progress.step("Stopping its processes", () => supervisor.call("remove-server", { name, deleteData }));
}

/**
 * Restarts a server with an empty store, the same name and a new member id. Its old data is kept beside the new store.
 */
export async function replaceLocalMember(
  cluster: LocalCluster,
  { name }: ServerSpec,
  { deleteData, logLevel }: { readonly deleteData: boolean; readonly logLevel?: string | undefined },
  { platform }: WithPlatform,
): Promise<void> {
  const supervisor = await requireSupervisor(platform, cluster.paths);
  const view = await cluster.access.view();
  const id = memberOf(cluster, view, name)?.id;
  requireQuorumWithout(view, id, name);
  const request = { name, deleteData, logLevel, memberId: id?.toString(16) };
  await cluster.progress.step(`Replacing the member of ${name}`, () => supervisor.call("replace-server", request));
  await waitUntilReady(platform, cluster, name, "Catching up and promoting it");
}

function memberOf({ spec }: LocalCluster, { members }: ClusterView, name: string): MemberView | undefined {
  const server = spec.masters.find((candidate) => candidate.name === name);
  return server && members.find(({ peerUrls }) => peerUrls.includes(peerUrlOf(server)));
}

function requireRoomForLearner({ members }: ClusterView): void {
  const down = members.find(({ role }) => role === "unreachable");
  if (down !== undefined) {
    const remedy = "start it, replace it (`member replace`) or remove it first; nothing was changed";
    throw new OperationError("voterDown", `unhealthy cluster: ${down.name} is down`, { remedy });
  }
  if (members.some(({ role }) => role === "learner" || role === "unstarted")) {
    const remedy = "promote or remove the existing learner first; nothing was changed";
    throw new OperationError("rejected", "too many learner members in cluster", { remedy });
  }
}

/** @throws OperationError if the member's absence would stop the cluster */
function requireQuorumWithout(view: ClusterView, id: bigint | undefined, name: string): void {
  const voters = view.members.filter(({ role }) => role !== "learner" && role !== "unstarted");
  const running = voters.filter((voter) => voter.id !== id && voter.role !== "unreachable");
  if (running.length >= Math.floor(voters.length / 2) + 1) return;
  throw new OperationError(
    "noQuorum",
    `${name} cannot be replaced now: without it ${running.length} of ${voters.length} voting members are running, which is no majority`,
    { remedy: "start the others or add a member first; nothing was changed" },
  );
}

async function waitUntilReady(platform: Platform, cluster: LocalCluster, name: string, title: string): Promise<void> {
  const { spec, paths, progress, signal } = cluster;
  const timeoutMs = catchUpTimeoutMs + (await storeAllowanceMs(platform, spec, paths));
  await progress.step(title, (step) =>
    waitForHosts(platform, { step, paths, signal, timeoutMs, processes: [name] }, [name]),
  );
}

async function requireSupervisor(platform: Platform, paths: ClusterPaths): Promise<SupervisorClient> {
  const supervisor = new SupervisorClient(paths, { platform });
  if ((await supervisor.status()) !== undefined) return supervisor;
  throw new OperationError("notRunning", `the cluster in ${paths.root} is not running`, {
    remedy: "start it with `triarch up`",
  });
}
