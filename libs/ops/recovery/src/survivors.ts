// Compares what is left of each member after the quorum is lost.
import { salvageMember } from "@triarch/etcd-server";
import type { AdminAccess } from "@triarch/data-dir";
import type { ServerEndpoint } from "@triarch/host-plan";
import { messageOf, renderTable } from "@triarch/operation";
import { liveMembers } from "./live-members.ts";

export interface Survivor extends ServerEndpoint {
  /** Absent for a member on another machine: only its applied state can be fetched. */
  readonly dataDir?: string;
  readonly term: number;
  readonly index: number;
  readonly commitIndex: number;
  readonly revision: number;
  readonly damage: readonly string[];
}

export interface Survey {
  /** Best first. */
  readonly survivors: readonly Survivor[];
  readonly lost: readonly { readonly name: string; readonly reason: string }[];
}

/** Reads the stores on this machine from disk, and queries the others. Changes nothing. */
export async function surveyMembers(access: AdminAccess, scratchDir: string): Promise<Survey> {
  const { directory } = access;
  const live = directory.kind === "local" ? [] : await liveMembers(access);
  const survivors: Survivor[] = [];
  const lost = [];
  for (const server of access.servers) {
    const { name } = server;
    const status = live.find((member) => member.name === name)?.status;
    if (directory.kind === "local" || directory.spec.name === name) {
      const dataDir = directory.kind === "local" ? directory.paths.member(name) : directory.paths.store;
      await salvageMember({ dataDir, scratchDir }).then(
        (state) => survivors.push({ ...server, ...state, dataDir }),
        (error: unknown) => lost.push({ name, reason: messageOf(error) }),
      );
    } else if (status === undefined) {
      lost.push({ name, reason: "unreachable" });
    } else {
      const { raftTerm: term, raftAppliedIndex: index, header } = status;
      survivors.push({ ...server, term, index, commitIndex: index, revision: header?.revision ?? 0, damage: [] });
    }
  }
  // A master that restarted on a wiped disk has an empty store.
  const [empty, kept] = [
    survivors.filter(({ revision }) => revision <= 1),
    survivors.filter(({ revision }) => revision > 1),
  ];
  return {
    survivors: kept.sort(byRecency),
    lost: [...lost, ...empty.map(({ name }) => ({ name, reason: "its store is empty" }))],
  };
}

type Position = Pick<Survivor, "term" | "index" | "commitIndex" | "damage">;

/** Newest first. Known committed entries decide; otherwise Raft's up-to-date rule (§5.4.1); then the least damage. */
export function byRecency(left: Position, right: Position): number {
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
