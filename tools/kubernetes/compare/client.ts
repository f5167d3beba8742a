// A client of one API server. It reports every HTTP status as a value.
import { exactJson, type JsonValue, parseExactJson } from "@triarch/apimachinery";
import { Pool } from "undici";
import { shown } from "./documents.ts";

export interface Connection {
  readonly url: string;
  readonly token: string;
  readonly caCertificate: string;
}

export interface ApiRequest {
  readonly method: "GET" | "POST" | "PUT" | "PATCH" | "DELETE";
  readonly path: string;
  /** Bytes are sent as protobuf, the body of a PATCH as a merge patch, and other values as JSON. */
  readonly body?: JsonValue | Uint8Array;
  readonly accept?: string;
}

export interface ApiResponse {
  readonly status: number;
  readonly body: JsonValue;
  readonly warnings: readonly string[];
}

export type Send = (request: ApiRequest) => Promise<ApiResponse>;

/** The same thing on both servers. */
export interface Both<T> {
  readonly kubernetes: T;
  readonly triarch: T;
}

export type Side = keyof Both<unknown>;

export async function onBoth<T>(action: (side: Side) => Promise<T>): Promise<Both<T>> {
  const [kubernetes, triarch] = await Promise.all([action("kubernetes"), action("triarch")]);
  return { kubernetes, triarch };
}

export function isSuccess({ status }: ApiResponse): boolean {
  return status >= 200 && status < 300;
}

export async function read(send: Send, path: string, accept = "application/json"): Promise<JsonValue> {
  const response = await send({ method: "GET", path, accept });
  if (isSuccess(response)) return response.body;
  throw new Error(`GET ${path} failed with ${response.status}; check the server's log: ${shown(response.body)}`);
}

/** When a handler of kube-apiserver panics, the server resets the stream. */
const panicked: ApiResponse = { status: 0, body: { message: "the server reset the stream" }, warnings: [] };

export function connect({ url, token, caCertificate }: Connection): { send: Send; close: () => Promise<void> } {
  const pool = new Pool(url, { connect: { ca: caCertificate }, connections: 2, maxHeaderSize: 1 << 20 });
  const send: Send = async ({ method, path, body, accept = "application/json" }) => {
    const isBytes = body instanceof Uint8Array;
    const jsonType = method === "PATCH" ? "application/merge-patch+json" : "application/json";
    const headers = {
      authorization: `Bearer ${token}`,
      accept,
      "user-agent": "compare",
      "content-type": isBytes ? "application/vnd.kubernetes.protobuf" : jsonType,
    };
    const content = body === undefined ? null : isBytes ? body : exactJson(body);
    const response = await pool.request({ method, path, headers, body: content }).catch((error: unknown) => {
      if ((error as NodeJS.ErrnoException).code === "ERR_HTTP2_STREAM_ERROR") return undefined;
      throw new Error(`${method} ${url}${path} got no response; the server may lack CPU or memory`, { cause: error });
    });
    if (response === undefined) return panicked;
    const warnings = warningsOf([response.headers["warning"] ?? []].flat().join(", "));
    return { status: response.statusCode, body: parsedBody(await response.body.text()), warnings };
  };
  return { send, close: () => pool.destroy() };
}

function warningsOf(header: string): readonly string[] {
  return [...header.matchAll(/299 - "((?:[^"\\]|\\.)*)"/g)].map(([, text = ""]) => text.replace(/\\(.)/g, "$1"));
}

function parsedBody(text: string): JsonValue {
  try {
    return parseExactJson(text) as JsonValue;
  } catch {
    return text;
  }
}
