// The schemas of the statuses. Controllers act on names in them, so each name has a pattern. The API server drops a
// field that is not listed, so `fields` requires every field of its type.
import {
  type LifecycleProgress,
  type NodePoolStatus,
  type OperationsStatus,
  type PoolMachine,
  type RolloutStatus,
  rotatedKeys,
  type RotationObstacle,
  type RotationProgress,
} from "@triarch/plans";
import type { BackupStatus } from "./backup-status.ts";
import { backupSchema } from "./backup-schema.ts";
import type { ClusterObject } from "./definitions.ts";
import type { DrillObject, DrillRecord } from "./drill-object.ts";
import type { HostStatus } from "./host-status.ts";

type FieldOf<T> = keyof NonNullable<T>;

function fields<T>(properties: Record<FieldOf<T>, object>, ...required: FieldOf<T>[]): object {
  return { type: "object", properties, ...(required.length > 0 && { required }) };
}

const text = { type: "string" };
const integer = { type: "integer" };
const number = { type: "number" };
const flag = { type: "boolean" };
const listOf = (items: object): object => ({ type: "array", items });
const mapOf = (additionalProperties: object): object => ({ type: "object", additionalProperties });
const oneOf = (...values: readonly string[]): object => ({ type: "string", enum: values });
const matching = (pattern: string): object => ({ type: "string", maxLength: 253, pattern });
/** Empty for a member that has not started. */
const name = matching("^([A-Za-z0-9][-A-Za-z0-9_.]*)?$");
const member = fields<{ id: string; name: string }>({ id: matching("^[0-9a-f]{1,16}$"), name }, "id", "name");

const maintainedHost = fields<NonNullable<LifecycleProgress["maintenance"]>["hosts"][number]>(
  {
    name,
    id: text,
    phase: oneOf("Waiting", "Rejected", "Draining", "Drained"),
    message: text,
    wasCordoned: flag,
    isBlocked: flag,
  },
  "name",
  "phase",
);

const progress = {
  rotation: fields<RotationProgress>({
    turn: name,
    id: text,
    keys: listOf(oneOf(...rotatedKeys)),
    phase: oneOf("pending", "trust", "issue", "retire", "complete", "rejected"),
    isPaused: flag,
    waitingFor: listOf(fields<RotationObstacle>({ kind: oneOf("server", "agent", "kubeconfig"), name: text })),
    secrets: fields<RotationProgress["secrets"]>({ rewritten: integer, unreadable: integer }),
    message: text,
  }),
  upgrade: fields<LifecycleProgress["upgrade"]>({
    turn: name,
    id: text,
    version: text,
    phase: oneOf("Progressing", "Complete", "Failed"),
    message: text,
    host: text,
    remedy: text,
    lastAgent: name,
  }),
  maintenance: fields<LifecycleProgress["maintenance"]>({ turn: name, hosts: listOf(maintainedHost) }, "hosts"),
  healing: fields<LifecycleProgress["healing"]>(
    { turn: name, standbys: listOf(member), replacing: member, demoting: member },
    "standbys",
  ),
  drill: { type: "object", properties: { turn: name, drill: name, window: text }, required: ["drill"] },
};

const backup = fields<BackupStatus>({
  phase: oneOf("Accepted", "Checking", "Rejected"),
  message: text,
  storeId: text,
  observedSpec: backupSchema,
  observedGeneration: integer,
  policyRevision: integer,
  proposalId: text,
  requestId: text,
  restorableFrom: text,
  lastSnapshot: text,
  lastGap: fields<BackupStatus["lastGap"]>({ from: text, until: text }),
  lastDrill: fields<BackupStatus["lastDrill"]>({ time: text, passed: flag, detail: text }),
  volumes: fields<BackupStatus["volumes"]>({ location: text, reason: oneOf("noDestination", "notAgreed", "declined") }),
  awaitsVolumeKey: flag,
  error: text,
});

/** @param settings the schema of `spec.settings` */
export function clusterStatusSchema(settings: object): object {
  const phase = oneOf("Complete", "Progressing", "RollingBack", "RolledBack", "Rejected");
  const versions = { target: settings, settled: settings, abandoned: settings };
  return fields<ClusterObject["status"]>({
    voters: integer,
    readyVoters: integer,
    failuresTolerated: integer,
    leader: text,
    incarnation: integer,
    rollout: fields<RolloutStatus>(
      { ...versions, storeId: text, observedGeneration: integer, phase, turn: name, message: text },
      "target",
      "settled",
    ),
    backup,
    operations: fields<OperationsStatus>(
      { storeId: text, progress: { type: "object", properties: progress } },
      "progress",
    ),
  });
}

export const hostStatusSchema = fields<HostStatus>({
  role: oneOf("server", "agent"),
  address: text,
  apiUrl: text,
  zone: text,
  version: text,
  installedVersion: text,
  standby: flag,
  maintenance: text,
  state: oneOf("Ready", "Starting", "Blocked", "Unreachable"),
  message: text,
  memberRole: oneOf("leader", "voter", "learner", "none"),
  certificatesExpireAt: text,
  keyFingerprints: mapOf(text),
  trust: text,
  disagreesOn: listOf(text),
  problems: listOf(text),
  wireguard: fields<HostStatus["wireguard"]>({
    publicKey: text,
    port: integer,
    isLeaving: flag,
    address: text,
    site: text,
    privateAddress: text,
    directPorts: listOf(integer),
  }),
});

const machine = fields<PoolMachine>(
  {
    name,
    zone: name,
    phase: oneOf("Creating", "Joining", "Ready", "NotReady", "Draining", "Abandoned", "Unknown", "Deleting"),
    message: text,
    tokenId: matching("^[a-z0-9]{6}$"),
    isIdle: flag,
    mustUncordon: flag,
    keptFor: listOf({
      type: "string",
      maxLength: 350,
      pattern: "^([-a-z0-9]+/|the [-a-z ]+ of ([-a-z0-9]+/)?)[-a-z0-9.]+$",
    }),
  },
  "name",
  "phase",
);

export const nodePoolStatusSchema = fields<NodePoolStatus>(
  {
    observedGeneration: integer,
    desired: integer,
    ready: integer,
    state: oneOf("Ready", "Progressing", "Paused", "Failing", "Deleting"),
    message: text,
    machines: listOf(machine),
    template: fields<NodePoolStatus["template"]>(
      { labels: mapOf(text), allocatable: mapOf(text) },
      "labels",
      "allocatable",
    ),
  },
  "machines",
);

const drillRecord = fields<DrillRecord>({
  startedAt: text,
  durationMs: number,
  result: oneOf("passed", "failed", "skipped"),
  message: text,
  figures: mapOf(number),
  window: text,
});

export const drillStatusSchema = fields<DrillObject["status"]>({
  history: listOf(drillRecord),
  lastWindow: text,
  nextWindow: text,
  message: text,
});
