// Replays conversations that were recorded with a real kube-apiserver against a triarch server, in order. Later
// requests use values from earlier responses of the same group.
import { recordedBytes } from "@triarch/test-support";
import type { JsonObject, JsonValue } from "@triarch/apimachinery";
import { moveToStaticBands } from "./requested-values.ts";

export interface RecordedRequest {
  readonly method: string;
  readonly path: string;
  readonly body?: JsonValue;
  readonly contentType?: string;
  readonly accept?: string;
  /** The body is that of an earlier step with one field changed. */
  readonly mutation?: Mutation;
  /** A pause before the request, for steps in which the server itself fills in a status. */
  readonly pauseMs?: number;
}

export interface Mutation {
  readonly base: string;
  readonly path: readonly (string | number)[];
  readonly op: string;
  readonly value?: JsonValue;
}

export interface Exchange {
  readonly group: string;
  readonly step: string;
  /** True for a setup step, whose response is not compared. */
  readonly setup?: boolean;
  readonly request: RecordedRequest;
  readonly response: { readonly status: number; readonly body?: JsonValue };
}

export interface SentRequest {
  readonly method: string;
  readonly path: string;
  readonly contentType: string;
  readonly accept: string;
  /** Undefined if the request has no body. */
  readonly body: string | undefined;
}

export interface ActualResponse {
  /** 0 if there was no response. */
  readonly status: number;
  readonly text: string;
}

export type Send = (request: SentRequest) => Promise<ActualResponse>;

export function readConversations(groupPrefix = ""): readonly Exchange[] {
  return moveToStaticBands(recordedBytes("conversations.jsonl").toString())
    .split("\n")
    .filter((line) => line !== "")
    .map((line) => JSON.parse(line) as Exchange)
    .filter(({ group }) => group === "set-up" || group.startsWith(groupPrefix));
}

/** Sends all exchanges in order, and passes each response to `onResponse`. */
export async function replay(
  exchanges: readonly Exchange[],
  send: Send,
  onResponse: (exchange: Exchange, actual: ActualResponse) => void,
): Promise<void> {
  let responses = new Map<string, JsonValue>();
  let group = "";
  for (const exchange of exchanges) {
    if (exchange.group !== group) responses = new Map();
    group = exchange.group;
    const { request, step } = exchange;
    if (request.pauseMs !== undefined) await new Promise((resolve) => setTimeout(resolve, request.pauseMs));
    const actual = await send(sentRequest(request, responses));
    const kept = step === "base object" ? request.body : parseDocument(actual.text);
    if (kept === undefined) responses.delete(step);
    else responses.set(step, kept);
    if (exchange.setup !== true) onResponse(exchange, actual);
  }
}

function sentRequest(request: RecordedRequest, responses: ReadonlyMap<string, JsonValue>): SentRequest {
  const { method, path, mutation, contentType = "application/json", accept = "application/json" } = request;
  const body =
    mutation === undefined ? filled(request.body, responses) : mutated(responses.get(mutation.base), mutation);
  const text = body === undefined || typeof body === "string" ? body : JSON.stringify(body);
  return { method, path: filledText(path, responses), contentType, accept, body: text };
}

/** `{{uid of STEP}}` refers to that metadata field of an earlier response. */
function filledText(text: string, responses: ReadonlyMap<string, JsonValue>): string {
  return text.replace(/\{\{(\w+) of ([^}]+)\}\}/g, (_, field: string, step: string) => {
    const metadata = (responses.get(step) as JsonObject | undefined)?.["metadata"] as JsonObject | undefined;
    const value = metadata?.[field];
    return typeof value === "string" || typeof value === "number" ? String(value) : "";
  });
}

function filled(value: JsonValue | undefined, responses: ReadonlyMap<string, JsonValue>): JsonValue | undefined {
  if (typeof value === "string") return filledText(value, responses);
  if (Array.isArray(value)) return (value as JsonValue[]).map((item) => filled(item, responses) ?? null);
  if (value === null || typeof value !== "object") return value;
  return Object.fromEntries(Object.entries(value).map(([key, field]) => [key, filled(field, responses)]));
}

function mutated(base: JsonValue | undefined, { path, op, value }: Mutation): JsonValue {
  const copy = structuredClone(base ?? {}) as Record<string | number, unknown>;
  let parent = copy;
  for (const key of path.slice(0, -1)) parent = (parent[key] ??= {}) as Record<string | number, unknown>;
  const last = path.at(-1) ?? "";
  if (op !== "remove") parent[last] = value;
  else if (Array.isArray(parent)) parent.splice(Number(last), 1);
  else Reflect.deleteProperty(parent, last);
  return copy as JsonValue;
}

function parseDocument(text: string): JsonValue | undefined {
  try {
    return JSON.parse(text) as JsonValue;
  } catch {
    return undefined;
  }
}
