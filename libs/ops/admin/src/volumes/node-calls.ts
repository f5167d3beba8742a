// Long calls to a kubelet's routes for volumes, through the API server.
import type { Readable } from "node:stream";
import type { BalancedKubeClient } from "@triarch/client";
import type { Platform } from "@triarch/platform";
import { durationText, OperationError } from "@triarch/reporting";
import { failureText } from "@triarch/volumes";
import type { NodeState } from "./claim-facts.ts";

const errorLengthMax = 4_096;
const silenceMsMax = 120_000;

/** @returns the body of the response. @throws OperationError unless it is a success */
export async function callNode(
  client: Pick<BalancedKubeClient, "transfer">,
  request: { readonly path: string; readonly upload?: Readable; readonly signal: AbortSignal },
): Promise<Readable> {
  const { statusCode, body } = await client.transfer({ method: "POST", ...request });
  if (statusCode < 300) return body;
  let text = "";
  for await (const chunk of body.setEncoding("utf8") as AsyncIterable<string>)
    if ((text += chunk).length > errorLengthMax) break;
  const code = statusCode === 404 ? "notFound" : statusCode < 500 ? "rejected" : "unavailable";
  throw new OperationError(code, failureText(statusCode, text));
}

/** A transfer has no deadline, so its signal aborts once no chunk has passed for too long. */
export function withinSilence({ timers }: Platform, node: string, outer: AbortSignal) {
  const ending = new AbortController();
  const signal = AbortSignal.any([outer, ending.signal]);
  const timer = timers.after(silenceMsMax, () => {
    const message = `${node} has not responded for ${durationText(silenceMsMax)}`;
    ending.abort(new OperationError("timeout", message, { remedy: "see `triarch status`, and repeat the command" }));
  });
  return {
    signal,
    async *watch<Chunk>(chunks: AsyncIterable<Chunk>): AsyncGenerator<Chunk> {
      try {
        for await (const chunk of chunks) {
          timer.refresh();
          yield chunk;
        }
      } catch (error) {
        signal.throwIfAborted();
        throw error;
      }
    },
    [Symbol.dispose]: (): void => timer.cancel(),
  };
}

export function nodeObstacle(node: string, state: Exclude<NodeState, "ready">): OperationError {
  if (state === "absent")
    return new OperationError("notFound", `there is no node ${node}`, { remedy: "see `kubectl get nodes`" });
  if (state === "down")
    return new OperationError("unavailable", `node ${node} is not ready`, { remedy: "see `triarch status`" });
  return new OperationError("unsupported", `the kubelet of ${node} neither saves nor restores volumes`, {
    remedy: "upgrade it; a hollow node never does",
  });
}
