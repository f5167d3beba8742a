// What the transport passes to the filter chain, and what it gets back.
import type { IncomingMessage } from "node:http";
import type { Readable } from "node:stream";
import type { CertificateSubject } from "@triarch/auth";
import type { ApiResponse } from "./response.ts";

/** A fully read request, before authentication. */
export interface RawRequest {
  readonly id: string;
  readonly method: string;
  readonly url: string;
  readonly headers: IncomingMessage["headers"];
  /** Alternating names and values, which preserves repeated headers. */
  readonly rawHeaders: readonly string[];
  readonly body: Uint8Array;
  readonly certificate: CertificateSubject | "untrusted" | undefined;
  /** The peer's address, read on arrival because a closed socket no longer has it. */
  readonly remoteAddress: string | undefined;
  /** As in `ApiRequest`. */
  readonly bodyStream: Readable | undefined;
  readonly upgrade: string | undefined;
  /** Set for a fenced write, whose path prefix has been removed from `url`. */
  readonly fencingToken?: string;
  /** Aborted when the client disconnects or the drain times out. */
  readonly signal: () => AbortSignal;
}

export interface Handled {
  readonly response: ApiResponse;
  readonly warnings: readonly string[];
}

export type Handle = (request: RawRequest) => Promise<Handled>;

/** The name of the user whom the credentials authenticate; undefined for anonymous and rejected ones. */
export type Identify = (request: Pick<RawRequest, "certificate" | "headers">) => Promise<string | undefined>;
