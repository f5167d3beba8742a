// The messages between a `ServerGroup` and its server processes.
import type { FaultableWrite, ServerOptions, WriteFault } from "@triarch/kube-apiserver";
import type { ServerSource } from "../server-source.ts";

export interface StartOrder {
  readonly kind: "start";
  readonly source: ServerSource;
  readonly overrides: Partial<ServerOptions>;
}

export type ServerOrder =
  | StartOrder
  | { readonly kind: "expireWatches" }
  | { readonly kind: "fault"; readonly id: number; readonly fault: WriteFault | undefined };

export type ServerReport =
  /** The first one means that the server is ready. */
  | { readonly kind: "role"; readonly isLeader: boolean }
  | { readonly kind: "write"; readonly id: number; readonly write: FaultableWrite }
  | { readonly kind: "failed"; readonly message: string };
