// Routes that the program adds to the API port. The server authenticates and audits their requests, and streams the
// bodies. The extension authorizes them, and bounds their number and size, because flow control does not count them.
import type { IncomingHttpHeaders } from "node:http";
import type { Readable } from "node:stream";
import { backupRoutes, type JsonObject } from "@triarch/apimachinery";
import type { StoreClient } from "@triarch/etcd-server";
import type { Logger } from "@triarch/telemetry";

export function isExtensionPath(path: string): boolean {
  return path.startsWith(backupRoutes.prefix) && path[backupRoutes.prefix.length] === "/";
}

export type StartRouteExtension = (server: ExtendedServer) => RouteExtension;

export interface RouteExtension {
  /** @throws StatusError */
  handle(request: ExtensionRequest): Promise<ExtensionResponse>;
  close(): Promise<void>;
}

export interface ExtendedServer {
  readonly store: Pick<StoreClient, "get" | "list" | "put" | "delete" | "status">;
  readonly objects: CoreObjects;
  readonly logger: Logger;
}

/** The resources of the core group, without authorization or admission. Results are shared, and must not be modified. */
export interface CoreObjects {
  get(resource: string, namespace: string, name: string, read: ReadKind): Promise<JsonObject | undefined>;
  list(resource: string, read: ReadKind): Promise<readonly JsonObject[]>;
  /** For a resource without namespaces. `change` may be called again, and returns undefined to write nothing. */
  update(resource: string, name: string, change: (current: JsonObject) => JsonObject | undefined): Promise<void>;
}

type ReadKind = "cached" | "linearizable";

export interface ExtensionRequest {
  readonly method: string;
  /** As received, without the query. */
  readonly path: string;
  readonly headers: IncomingHttpHeaders;
  readonly body: Readable;
  readonly userName: string;
  /** Undefined unless the user is a node. */
  readonly nodeName: string | undefined;
  readonly signal: AbortSignal;
  /** Whether the authorizers give the user this permission in the whole cluster. */
  hasPermission(permission: Readonly<Record<"verb" | "apiGroup" | "resource", string>>): Promise<boolean>;
  /** Records in the audit log that the request is authorized. */
  onAuthorized(): void;
}

/** The body never reaches the audit log. */
export interface ExtensionResponse {
  readonly statusCode: number;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Readable;
}
