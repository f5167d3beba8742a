// A request between guards as HTTP: DELETE /run/ID for a release, and GET /run for the others. A header has the rest.
import type { IncomingMessage } from "node:http";
import type { GuardRequest } from "@triarch/failover";

const header = "triarch-request";
/** A kind, and the ids or tokens of at most two commitments. */
const headerPattern = /^[a-z]+( \w{1,32}){0,2}$/;

export function encodeRequest(request: GuardRequest): {
  readonly method: string;
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
} {
  const headersOf = (words: readonly string[]) => ({ [header]: [request.kind, ...words].join(" ") });
  if (request.kind === "release")
    return { method: "DELETE", path: `/run/${request.run}`, headers: headersOf(request.ids) };
  return { method: "GET", path: "/run", headers: headersOf(request.kind === "stopped" ? request.tokens : []) };
}

export function decodeRequest({ method, url = "", headers }: IncomingMessage): GuardRequest | undefined {
  const text = String(headers[header] ?? "");
  if (!headerPattern.test(text)) return undefined;
  const [kind, ...words] = text.split(" ");
  const [, run] = /^\/run\/(\w+)$/.exec(url) ?? [];
  if (method === "DELETE" && run !== undefined) return { kind: "release", run, ids: words };
  if (method !== "GET" || url !== "/run") return undefined;
  if (kind === "stopped") return { kind, tokens: words };
  return { kind: kind === "visit" || kind === "farewell" ? kind : "hello" };
}
