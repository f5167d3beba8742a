// What the volumes' routes need from the API server that they extend.
import type { IncomingHttpHeaders } from "node:http";
import type { Readable } from "node:stream";
import type { JsonObject } from "@triarch/apimachinery";
import type { Logger } from "@triarch/telemetry";

export interface Row {
  readonly key: string;
  readonly value: Uint8Array;
  readonly modRevision: number;
}

type Rows = Promise<{ readonly rows: readonly Row[] }>;
type Outcome = Promise<{ readonly kind: "written" | "conflict" }>;
export type ReadKind = "cached" | "linearizable";

export interface VolumeServer {
  readonly store: {
    get(key: string, options?: { readonly serializable?: boolean }): Rows;
    list(prefix: string, options?: { readonly serializable?: boolean }): Rows;
    put(request: { readonly key: string; readonly value: Uint8Array; readonly expectedModRevision: number }): Outcome;
    delete(request: { readonly key: string; readonly expectedModRevision: number }): Outcome;
    status(): Promise<{ readonly name: string; readonly role: string }>;
  };
  /** Of the core group. */
  readonly objects: {
    get(resource: string, namespace: string, name: string, read: ReadKind): Promise<JsonObject | undefined>;
    list(resource: string, read: ReadKind): Promise<readonly JsonObject[]>;
    update(resource: string, name: string, change: (current: JsonObject) => JsonObject | undefined): Promise<void>;
  };
  readonly logger: Logger;
}

/** It has been authenticated, and not yet authorized. */
export interface VolumeRequest {
  readonly method: string;
  readonly path: string;
  readonly headers: IncomingHttpHeaders;
  readonly body: Readable;
  readonly userName: string;
  readonly nodeName: string | undefined;
  readonly signal: AbortSignal;
  hasPermission(permission: Readonly<Record<"verb" | "apiGroup" | "resource", string>>): Promise<boolean>;
  onAuthorized(): void;
}

export interface VolumeResponse {
  readonly statusCode: number;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Readable;
}
