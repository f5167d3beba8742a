import { setImmediate as nextTurn } from "node:timers/promises";
import { openApiIndexInStages } from "@triarch/api";

/**
 * Builds the OpenAPI documents, so that the first kubectl does not wait for them. The event loop turns after each one.
 * They are cached, so a later call continues where an aborted one stopped.
 */
export async function prepareOpenApi(signal: AbortSignal): Promise<void> {
  const stages = openApiIndexInStages([], []);
  do await nextTurn();
  while (!signal.aborted && stages.next().done !== true);
}
