// A thin client for the conformance tests, which exposes requests and responses unchanged.
import { readFile } from "node:fs/promises";
import { Agent, request } from "undici";
import type { JsonObject, JsonValue } from "@triarch/apimachinery";
import { adminToken, type ApiProcess } from "../support/api-process.ts";
import { until } from "../support/until.ts";
import { WatchStream } from "./watch-stream.ts";

export type Method = "GET" | "POST" | "PUT" | "PATCH" | "DELETE";

export interface ApiResponse {
  readonly code: number;
  readonly headers: Readonly<Record<string, string | string[] | undefined>>;
  readonly body: JsonObject;
  readonly text: string;
}

export const patchTypes = {
  json: "application/json-patch+json",
  merge: "application/merge-patch+json",
  strategic: "application/strategic-merge-patch+json",
  apply: "application/apply-patch+yaml",
} as const;
export type PatchType = keyof typeof patchTypes;

const waitMs = 60_000;

export class ApiClient {
  readonly server: ApiProcess;
  readonly #agent: Agent;
  #namespaces = 0;

  private constructor(server: ApiProcess, agent: Agent) {
    this.server = server;
    this.#agent = agent;
  }

  static async connect(server: ApiProcess): Promise<ApiClient> {
    return new ApiClient(server, new Agent({ connect: { ca: await readFile(server.caFile, "utf8") } }));
  }

  close(): Promise<void> {
    return this.#agent.destroy();
  }

  async makeNamespace(): Promise<string> {
    const name = `conformance-${++this.#namespaces}`;
    await this.create("/api/v1/namespaces", { apiVersion: "v1", kind: "Namespace", metadata: { name } });
    return name;
  }

  /** Returns the response, whatever its status. */
  async call(
    method: Method,
    path: string,
    body?: JsonValue | string,
    headers: Readonly<Record<string, string | string[]>> = {},
  ): Promise<ApiResponse> {
    const raw = await request(this.server.url + path, {
      method,
      dispatcher: this.#agent,
      headers: {
        authorization: `Bearer ${adminToken}`,
        ...(body === undefined ? {} : { "content-type": "application/json" }),
        ...headers,
      },
      ...(body === undefined ? {} : { body: typeof body === "string" ? body : JSON.stringify(body) }),
    });
    const text = await raw.body.text();
    return { code: raw.statusCode, headers: raw.headers, text, body: parsed(text) };
  }

  /** @throws Error unless the status is 2xx */
  async must(...args: Parameters<ApiClient["call"]>): Promise<JsonObject> {
    const raw = await this.call(...args);
    if (raw.code >= 200 && raw.code < 300) return raw.body;
    throw new Error(`${args[0]} ${args[1]}: ${raw.code} ${raw.text.slice(0, 500)}`);
  }

  get(path: string): Promise<JsonObject> {
    return this.must("GET", path);
  }

  create(path: string, object: JsonObject): Promise<JsonObject> {
    return this.must("POST", path, object);
  }

  update(path: string, object: JsonObject): Promise<JsonObject> {
    return this.must("PUT", path, object);
  }

  patch(path: string, patch: JsonValue, type: PatchType = "merge"): Promise<JsonObject> {
    return this.must("PATCH", path, patch, { "content-type": patchTypes[type] });
  }

  delete(path: string, options?: JsonObject): Promise<JsonObject> {
    return this.must("DELETE", path, options);
  }

  async list(path: string): Promise<readonly JsonObject[]> {
    return ((await this.get(path))["items"] ?? []) as readonly JsonObject[];
  }

  /** Polls a list until it has `count` items. */
  untilCount(path: string, count: number): Promise<readonly JsonObject[]> {
    return until(`${count} of ${path}`, waitMs, async () => {
      const items = await this.list(path);
      return items.length === count ? items : undefined;
    });
  }

  /** Polls an object until it meets the condition. */
  untilObject(path: string, fits: (object: JsonObject) => boolean): Promise<JsonObject> {
    return until(`${path}: ${String(fits)}`, waitMs, async () => [await this.get(path)].find(fits));
  }

  async untilGone(path: string): Promise<void> {
    await until(`${path} to go`, waitMs, async () => (await this.call("GET", path)).code === 404 || undefined);
  }

  /** Opens a watch, which ends with the client at the latest. @param query without `watch` */
  watch(path: string, query: Readonly<Record<string, string>> = {}): Promise<WatchStream> {
    const search = new URLSearchParams({ watch: "true", timeoutSeconds: "60", ...query });
    return WatchStream.open(`${this.server.url}${path}?${search.toString()}`, this.#agent, `Bearer ${adminToken}`);
  }
}

function parsed(text: string): JsonObject {
  try {
    return JSON.parse(text) as JsonObject;
  } catch {
    return {};
  }
}
