import type { RaftNode } from "@triarch/raft-node";

/** The part of the Raft node that the server uses. */
export type Consensus = Pick<
  RaftNode,
  | "propose"
  | "proposeConfChange"
  | "readIndex"
  | "ask"
  | "transferLeadership"
  | "status"
  | "term"
  | "leader"
  | "isLeader"
  | "onLeaderChange"
  | "stop"
>;
