// Compares what is left of each member after the quorum is lost.
import type { AdminAccess } from "@triarch/cluster-api";
import { salvageMember, type StoreMember } from "@triarch/etcd-server";
import type { DirectoryOf } from "@triarch/host-files";
import type { ServerEndpoint } from "@triarch/plans";
import { messageOf, renderTable } from "@triarch/reporting";
import type { Platform } from "@triarch/platform";
import { deploymentOf } from "../stores/deployment.ts";
import { liveMembers, withMember, type LiveMember } from "../stores/live-members.ts";
import { isServerOf, withStoreMembers } from "../stores/store-servers.ts";

/** Far more than any cluster has. */
const surveyedMax = 64;

export interface Survivor extends ServerEndpoint {
  /** Absent for a member on another machine: only its applied state can be fetched. */
  readonly dataDir?: string;
  readonly term: number;
  readonly index: number;
  readonly commitIndex: number;
  readonly revision: number;
  /** The cluster's members, according to this store. */
  readonly members: readonly StoreMember[];
  readonly damage: readonly string[];
  readonly isReverted?: boolean;
}

export interface Survey {
  /** The host's list, and the members that the survivors' stores know beyond it. */
  readonly servers: readonly ServerEndpoint[];
  /** Best first. */
  readonly survivors: readonly Survivor[];
  readonly lost: readonly LostMember[];
}

interface LostMember {
  readonly name: string;
  readonly reason: string;
}

/** Reads the stores on this machine from disk, and queries the others. Changes nothing. */
export async function surveyMembers(
  directory: DirectoryOf<"local" | "server">,
  access: AdminAccess,
  scratchDir: string,
): Promise<Survey> {
  const { stores, standby } = deploymentOf(directory);
  const found: (Survivor | LostMember)[] = [];
  let { servers } = access;
  if (standby !== undefined && !servers.some(({ name }) => name === standby.name)) servers = [...servers, standby];
  // Each survivor may name further members.
  while (found.length < Math.min(servers.length, surveyedMax)) {
    const unvisited = servers.slice(found.length);
    const remote = unvisited.filter(({ name }) => !stores.has(name));
    const live = await liveMembers({ ...access, servers: remote });
    for (const server of unvisited) {
      const dataDir = stores.get(server.name);
      const member = live.find(({ name }) => name === server.name);
      const state = await (dataDir === undefined
        ? queryMember(access, server, member?.status)
        : readMember(access.platform, server, { dataDir, scratchDir }));
      found.push(state);
      if ("members" in state) servers = withStoreMembers(servers, state.members);
    }
  }
  // An empty store is no survivor. 0.2.0 created one when it restarted on a wiped disk.
  const states = found.map((state) =>
    "revision" in state && state.revision <= 1 ? { name: state.name, reason: "its store is empty" } : state,
  );
  return {
    servers,
    survivors: states.filter((state) => "revision" in state).sort(byRecency),
    lost: states.filter((state) => "reason" in state),
  };
}

/** The undamaged voters, if they are a majority of the voters in the best survivor's store. */
export function intactQuorum({ survivors }: Pick<Survey, "survivors">): readonly string[] | undefined {
  const voters = survivors[0]?.members.filter(({ isLearner }) => !isLearner) ?? [];
  const intact = survivors.filter(
    (survivor) => survivor.damage.length === 0 && voters.some((voter) => isServerOf(survivor, voter)),
  );
  return intact.length > voters.length / 2 ? intact.map(({ name }) => name) : undefined;
}

function readMember(
  platform: Platform,
  server: ServerEndpoint,
  folders: { readonly dataDir: string; readonly scratchDir: string },
): Promise<Survivor | LostMember> {
  return salvageMember(folders, { platform }).then(
    (state) => ({ ...server, ...state, dataDir: folders.dataDir }),
    (error: unknown) => ({ name: server.name, reason: messageOf(error) }),
  );
}

async function queryMember(
  access: AdminAccess,
  server: ServerEndpoint,
  status: LiveMember["status"] | undefined,
): Promise<Survivor | LostMember> {
  const list =
    status &&
    (await withMember(access, server, (client) => client.memberList({ linearizable: false })).catch(() => undefined));
  if (status === undefined || list === undefined) return { name: server.name, reason: "unreachable" };
  const { raftTerm: term, raftAppliedIndex: index, header } = status;
  const revision = header?.revision ?? 0;
  return { ...server, term, index, commitIndex: index, revision, members: list.members, damage: [] };
}

type Position = Pick<Survivor, "term" | "index" | "commitIndex" | "damage" | "isReverted">;

/**
 * Newest first. A reverted store comes last, however far it has advanced since. Known committed entries decide next;
 * otherwise Raft's up-to-date rule (§5.4.1); then the least damage.
 */
function byRecency(left: Position, right: Position): number {
  if (left.isReverted !== right.isReverted) return left.isReverted === true ? 1 : -1;
  if (left.commitIndex > right.index) return -1;
  if (right.commitIndex > left.index) return 1;
  return right.term - left.term || right.index - left.index || left.damage.length - right.damage.length;
}

/** The comparison, and what rebuilding from `best` may lose. */
export function renderSurvey({ survivors, lost }: Survey, best: Survivor): string {
  const rows = [
    ...survivors.map(({ name, term, index, commitIndex, revision, damage }) => [
      name,
      ...[term, index, commitIndex, revision].map(String),
      damage.join("; ") || "intact",
    ]),
    ...lost.map(({ name, reason }) => [name, "-", "-", "-", "-", `lost: ${reason}`]),
  ];
  const lines = [
    renderTable(["MEMBER", "TERM", "INDEX", "COMMITTED", "REVISION", "STATE"], rows),
    `\nThe cluster will be rebuilt from ${best.name}. Acknowledged writes after revision ${best.revision}, if any, will be lost.`,
  ];
  if (best.index > best.commitIndex)
    lines.push(
      `Its last ${best.index - best.commitIndex} entries are kept, although they may never have been acknowledged.`,
    );
  if (best.dataDir === undefined)
    lines.push(`Run this command on ${best.name} instead to keep its unapplied entries too.`);
  if (lost.some(({ reason }) => reason === "unreachable"))
    lines.push(
      "Make sure that the unreachable servers are down: a partitioned majority would continue as a second cluster.",
    );
  return lines.join("\n");
}
