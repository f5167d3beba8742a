import type { z } from "zod";
import type { TopicName, Topics } from "@triarch/console-model";
import type { DrillRunner } from "../actions/drill-runner.ts";
import type { Jobs } from "../actions/jobs.ts";
import type { SavedSnapshots } from "../cluster/saved-snapshots.ts";
import type { ConsoleSettings } from "../cluster/settings.ts";
import type { LiveCluster } from "../cluster/live-cluster.ts";

export interface TopicContext {
  readonly settings: ConsoleSettings;
  readonly cluster: LiveCluster;
  readonly jobs: Jobs;
  readonly drills: DrillRunner;
  readonly saved: SavedSnapshots;
  /** Aborts when the subscription ends. */
  readonly signal: AbortSignal;
}

export interface Topic<Name extends TopicName> {
  readonly params: z.ZodType<Topics[Name]["params"]>;
  /** The pause between two reads. Without it, the topic is read once. */
  readonly intervalMs?: number;
  /** @returns a function that reads the current value */
  readonly open: (params: Topics[Name]["params"], context: TopicContext) => () => Promise<Topics[Name]["value"]>;
}

export type TopicTable<Name extends TopicName = TopicName> = { readonly [Each in Name]: Topic<Each> };
