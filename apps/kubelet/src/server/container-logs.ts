// Finds the container that a log request means and opens its output.
import { Transform, type Readable, type TransformCallback } from "node:stream";
import { parseTime, type Pod } from "@triarch/apimachinery";
import type { ContainerRuntime } from "@triarch/cri";
import type { Platform } from "@triarch/platform";
import { statusNamed } from "../model/pod-containers.ts";
import type { PodManager } from "../pods/pod-manager.ts";

/** An error response; `message` is what kubectl prints. */
export class LogRequestError extends Error {
  override readonly name = "LogRequestError";
  readonly statusCode: number;

  constructor(statusCode: number, message: string) {
    super(message);
    this.statusCode = statusCode;
  }
}

/** @throws LogRequestError 400 or 404 */
export async function openLogs(
  platform: Platform,
  options: {
    readonly pods: Pick<PodManager, "find">;
    readonly runtime: ContainerRuntime;
    readonly namespace: string;
    readonly name: string;
    readonly container: string;
    readonly query: URLSearchParams;
    readonly signal: AbortSignal;
  },
): Promise<Readable> {
  const { namespace, name, container, query, runtime } = options;
  const pod = options.pods.find(namespace, name);
  if (pod === undefined) throw new LogRequestError(404, `pod "${namespace}/${name}" is not on this node`);
  const record = await runtime.getPod(pod.metadata?.uid ?? "");
  const began = (record?.containers ?? []).filter(
    (record) => record.name === container && record.state.kind !== "created",
  );
  const previous = query.get("previous") === "true";
  const lastId = statusNamed(pod, container)?.lastState?.terminated?.containerID;
  const found = previous ? began.find(({ id }) => `${runtime.scheme}://${id}` === lastId) : began[0];
  if (found === undefined) throw new LogRequestError(400, missing(pod, container, previous));
  const tail = numberOf(query, "tailLines");
  const sinceMs = since(platform, query);
  const stream = query.get("stream")?.toLowerCase();
  const logs = await runtime.logs(found.id, {
    follow: query.get("follow") === "true",
    timestamps: query.get("timestamps") === "true",
    ...(tail === undefined ? {} : { tailLines: tail }),
    ...(sinceMs === undefined ? {} : { sinceMs }),
    ...(stream === "stdout" || stream === "stderr" ? { stream } : {}),
    signal: options.signal,
  });
  const limitBytes = numberOf(query, "limitBytes");
  if (limitBytes === undefined) return logs;
  const limited = new ByteLimit(limitBytes, () => logs.destroy());
  logs.on("error", (error) => limited.destroy(error));
  return logs.pipe(limited);
}

function missing(pod: Pod, container: string, previous: boolean): string {
  const name = pod.metadata?.name ?? "";
  if (previous) return `previous terminated container "${container}" in pod "${name}" not found`;
  const { waiting, terminated } = statusNamed(pod, container)?.state ?? {};
  if (terminated !== undefined) return `container "${container}" in pod "${name}" is terminated`;
  return `container "${container}" in pod "${name}" is waiting to start: ${waiting?.message ?? waiting?.reason ?? "ContainerCreating"}`;
}

function since(platform: Platform, query: URLSearchParams): number | undefined {
  const seconds = numberOf(query, "sinceSeconds");
  if (seconds !== undefined) return platform.clock.nowMs() - seconds * 1000;
  const time = query.get("sinceTime");
  return time === null ? undefined : parseTime(time);
}

/** @throws LogRequestError 400 unless the value is a non-negative integer */
function numberOf(query: URLSearchParams, key: string): number | undefined {
  const text = query.get(key);
  if (text === null || text === "") return undefined;
  if (!/^\d{1,15}$/.test(text)) throw new LogRequestError(400, `${key}: "${text}" is no whole number of 0 or more`);
  return Number(text);
}

class ByteLimit extends Transform {
  #left: number;
  readonly #reached: () => void;

  constructor(limitBytes: number, reached: () => void) {
    super();
    this.#left = limitBytes;
    this.#reached = reached;
  }

  override _transform(chunk: Buffer, _encoding: BufferEncoding, done: TransformCallback): void {
    if (this.#left <= 0) return done();
    const part = chunk.subarray(0, this.#left);
    this.#left -= part.length;
    this.push(part);
    if (this.#left <= 0) {
      this.push(null);
      this.#reached();
    }
    done();
  }
}
