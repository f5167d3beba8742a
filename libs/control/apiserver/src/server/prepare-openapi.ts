import { setImmediate as nextTurn } from "node:timers/promises";
import { openApiIndexInStages, type ServedRelease } from "@triarch/api";

/**
 * Builds the OpenAPI documents, so that the first kubectl does not wait for them. The event loop turns after each one.
 * They are cached, so a later call continues where an aborted one stopped.
 */
export async function prepareOpenApi(signal: AbortSignal, release?: ServedRelease): Promise<void> {
  const stages = openApiIndexInStages([], [], release);
  do await nextTurn();
  while (!signal.aborted && stages.next().done !== true);
}
