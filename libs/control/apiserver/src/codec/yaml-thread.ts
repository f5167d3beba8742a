// YAML takes about twenty times as long to parse as JSON, so large bodies go to a worker thread, one at a time.
// The thread starts with the first such body and exits when it is idle, so it costs nothing in a cluster that sends none.
import { once } from "node:events";
import type { Worker } from "node:worker_threads";
import {
  areWorkLimitsRaised,
  type JsonValue,
  requestEntityTooLarge,
  StatusError,
  tooManyRequests,
} from "@triarch/apimachinery";
import { serialQueue } from "@triarch/base";
import { perPlatform, type Platform, type PlatformTimer } from "@triarch/platform";
import type { ApiRequest } from "../request/response.ts";
import { yamlBodyText } from "./body-text.ts";
import { readYaml, YamlError, type YamlText } from "./yaml.ts";
import type { YamlOutcome } from "./yaml-worker.ts";

/** A body within both bounds is parsed on the calling thread. An ordinary manifest has a separator in ten bytes. */
const inlineYamlBytesMax = 16 * 1024;
const inlineYamlSeparatorsMax = 3_000;
const separators: ReadonlySet<number> = new Set(Buffer.from("\n\r,:?-[{"));
/** Maximum bodies queued for the thread, in total and per user. Further requests get 429. */
const waitingMax = 64;
const waitingPerUserMax = 16;
const idleTimeoutMs = 2_000;
const resourceLimits = { maxYoungGenerationSizeMb: 12, maxOldGenerationSizeMb: 256 };

type YamlRequest = Pick<ApiRequest, "body" | "user" | "signal">;

class YamlThread {
  readonly #platform: Platform;
  readonly #waitingByUser = new Map<string, number>();
  #waiting = 0;
  readonly #serially = serialQueue();
  #worker: Worker | undefined;
  #idle: PlatformTimer | undefined;

  constructor(platform: Platform) {
    this.#platform = platform;
  }

  async parse(request: YamlRequest): Promise<YamlOutcome> {
    const user = request.user.name;
    if (this.#waiting >= waitingMax || (this.#waitingByUser.get(user) ?? 0) >= waitingPerUserMax) {
      throw new StatusError(tooManyRequests("too many large YAML bodies are waiting; send JSON, or retry later"));
    }
    this.#idle?.cancel();
    this.#count(user, 1);
    const outcome = this.#serially(() => this.#run(request));
    try {
      return await outcome;
    } finally {
      this.#count(user, -1);
      if (this.#waiting === 0) this.#idle = this.#platform.timers.after(idleTimeoutMs, () => this.#stop()).unref();
    }
  }

  #count(user: string, change: number): void {
    const count = (this.#waitingByUser.get(user) ?? 0) + change;
    if (count === 0) this.#waitingByUser.delete(user);
    else this.#waitingByUser.set(user, count);
    this.#waiting += change;
  }

  async #run({ body, signal }: YamlRequest): Promise<YamlOutcome> {
    signal().throwIfAborted();
    const text = yamlBodyText(body);
    const module = import.meta.url.endsWith(".ts") ? "./yaml-worker.ts" : "./yaml-worker.js";
    const worker = (this.#worker ??= this.#platform.threads.start(new URL(module, import.meta.url), {
      name: "yaml",
      resourceLimits,
    }));
    try {
      worker.ref();
      worker.postMessage(text);
      const [outcome] = (await once(worker, "message")) as [YamlOutcome];
      return outcome;
    } catch (cause) {
      this.#stop();
      if ((cause as NodeJS.ErrnoException).code !== "ERR_WORKER_OUT_OF_MEMORY") throw cause;
      throw new StatusError(requestEntityTooLarge("the YAML needs too much memory to parse; send JSON"), { cause });
    } finally {
      worker.unref();
    }
  }

  #stop(): void {
    void this.#worker?.terminate();
    this.#worker = undefined;
  }
}

const threadOf = perPlatform((platform) => new YamlThread(platform));
/** Kept as long as the request is, so that the audit log need not parse its body again. */
const parsedBodies = new WeakMap<Uint8Array, () => JsonValue>();

/** The cost of parsing follows the number of nodes, each of which needs a separator. */
export function isInlineYaml(body: Uint8Array): boolean {
  if (body.length <= inlineYamlSeparatorsMax) return true;
  if (body.length > inlineYamlBytesMax) return false;
  let count = 0;
  for (const byte of body) if (separators.has(byte)) count += 1;
  return count <= inlineYamlSeparatorsMax;
}

/** @throws YamlError; StatusError 400 | 413 | 429 */
export async function readYamlBody(platform: Platform, request: YamlRequest): Promise<YamlText> {
  if (isInlineYaml(request.body)) return readYaml(yamlBodyText(request.body));
  // A thread for large objects parses its own bodies.
  const outcome: YamlOutcome = areWorkLimitsRaised()
    ? { kind: "parsed", yaml: readYaml(yamlBodyText(request.body)) }
    : await threadOf(platform).parse(request);
  if (outcome.kind === "malformed") throw new YamlError(outcome.message);
  if (outcome.kind === "rejected") throw new StatusError(outcome.status);
  noteParsedYaml(request.body, () => outcome.yaml.value);
  return outcome.yaml;
}

export function noteParsedYaml(body: Uint8Array, value: () => JsonValue): void {
  parsedBodies.set(body, value);
}

/** Returns a thread's result for this body, or undefined if none has parsed it. */
export function parsedYamlBody(body: Uint8Array): JsonValue | undefined {
  return parsedBodies.get(body)?.();
}
