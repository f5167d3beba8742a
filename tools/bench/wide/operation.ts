// What the wide benchmark measures, and on what.
import type { ApiClient } from "./api-client.ts";

/** Each operation runs on the small cluster, and on one with ten times as much of everything. */
export const scales = [1, 10] as const;
export type Scale = (typeof scales)[number];

export interface Side {
  readonly scale: Scale;
  /** Their CPU time counts. */
  readonly pids: readonly number[];
  /** So far. Absent if another program makes the requests. */
  readonly receivedBytes?: () => number;
}

export interface ApiSide extends Side {
  readonly api: ApiClient;
  readonly kubeconfig: string;
  /** For the files of kubectl and helm. */
  readonly folder: string;
}

export interface Operation<S extends Side> {
  readonly name: string;
  /** Prepares one call, which is not timed. `number` counts the calls on this side. @returns the call */
  readonly prepare: (side: S, number: number) => Promise<Timed> | Timed;
}

export type Timed = () => Promise<unknown>;
