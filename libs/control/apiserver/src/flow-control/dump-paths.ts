// Serves /debug/api_priority_and_fairness/, the human-readable dumps of queued and executing requests.
import type { Clock } from "@triarch/base";
import { dumpPriorityLevels, dumpQueues, dumpRequests, type FlowController } from "@triarch/flow-control";
import { type ApiResponse, textResponse } from "../request/response.ts";

const prefix = "/debug/api_priority_and_fairness/";

/** @returns undefined for other paths */
export function dumpResponse(
  controller: FlowController,
  clock: Clock,
  path: string,
  query: URLSearchParams,
): ApiResponse | undefined {
  switch (path) {
    case `${prefix}dump_priority_levels`:
      return textResponse(dumpPriorityLevels(controller));
    case `${prefix}dump_queues`:
      return textResponse(dumpQueues(controller));
    case `${prefix}dump_requests`: {
      const epochMs = clock.nowMs() - clock.monotonicMs();
      const includeDetails = (query.get("includeRequestDetails") ?? "") !== "";
      return textResponse(dumpRequests(controller, { epochMs, includeDetails }));
    }
    default:
      return undefined;
  }
}
