// The WebSocket between the page and `triarch console`. The page subscribes to topics and starts actions. Both ends
// come from one build, so the protocol has no version.
import type { Action, CommandContext } from "./actions.ts";
import type { Point } from "./points.ts";
import type { Backups, Comparison, ObjectHistory, RestorePreview, VolumeRow } from "./views/backups.ts";
import type { DrillRun, Drills } from "./views/drills.ts";
import type { ForecastMatrix } from "./views/forecast.ts";
import type { Hosts } from "./views/hosts.ts";
import type { Job } from "./views/jobs.ts";
import type { Overview, TrafficPoint } from "./views/overview.ts";
import type { Page, Selection } from "./views/page.ts";
import type { EventRow, NodeRow, Permissions, PodRow, RolloutRow } from "./views/workloads.ts";

/** The page offers this subprotocol, and its session as a second one, because it cannot set a header. */
export const socketProtocol = "triarch-console";
export const sessionRejectedCode = 4401;

type None = Record<string, never>;

export interface Topics {
  context: { params: None; value: CommandContext };
  jobs: { params: None; value: readonly Job[] };
  overview: { params: None; value: Overview };
  traffic: { params: None; value: readonly TrafficPoint[] };
  hosts: { params: Selection; value: Hosts };
  permissions: { params: { namespace: string }; value: Permissions };
  nodes: { params: Selection; value: Page<NodeRow> };
  pods: { params: Selection & { namespace: string; node: string }; value: Page<PodRow> };
  rollouts: { params: Selection & { namespace: string }; value: Page<RolloutRow> };
  events: { params: Selection & { namespace: string; pod: string }; value: Page<EventRow> };
  logs: { params: { namespace: string; pod: string; container: string }; value: string };
  forecast: { params: Selection; value: ForecastMatrix };
  drills: { params: None; value: Drills };
  drillRun: { params: None; value: DrillRun | null };
  drillReport: { params: { job: string }; value: { readonly html: string; readonly json: string } };
  backups: { params: None; value: Backups };
  volumes: { params: Selection; value: Page<VolumeRow> };
  comparison: { params: { from: Point; to: Point | "now"; namespace: string }; value: Comparison };
  history: { params: { resource: string; name: string; namespace: string }; value: ObjectHistory };
  preview: { params: { point: Point; namespace: string }; value: RestorePreview };
}

export type TopicName = keyof Topics;

export interface Problem {
  readonly code: string;
  readonly message: string;
  readonly remedy?: string | undefined;
}

/** `id` is chosen by the page. Responses carry it. */
export type ClientMessage =
  | { readonly type: "subscribe"; readonly id: number; readonly topic: TopicName; readonly params: object }
  | { readonly type: "unsubscribe"; readonly id: number }
  /** The response's value is the id of the job. */
  | { readonly type: "start"; readonly id: number; readonly action: Action; readonly confirmation: string }
  | { readonly type: "stop"; readonly id: number; readonly job: string };

/** A subscription gets a message whenever its value or its problem changes. */
export type ServerMessage =
  | { readonly type: "value"; readonly id: number; readonly value: unknown }
  | { readonly type: "problem"; readonly id: number; readonly problem: Problem }
  | { readonly type: "heartbeat" };
