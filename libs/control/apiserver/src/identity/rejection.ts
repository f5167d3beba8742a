// The responses to requests that are not authorized.
import { failure, type FailureStatus, forbiddenRequest, internalError } from "@triarch/apimachinery";
import { forbiddenMessage, type RequestAttributes, type UserInfo } from "@triarch/auth";
import type { Decision } from "./authorizer-chain.ts";
import type { Identity } from "./identity.ts";

/** As in Kubernetes, a request that a failed webhook might have allowed gets 500. */
export function rejectionOf(
  { reasonFor }: Identity,
  user: UserInfo,
  attributes: RequestAttributes,
  decision: Decision,
): FailureStatus {
  if (decision.error !== undefined) return internalError(decision.error);
  return forbiddenStatus(
    user,
    attributes,
    decision.reason ?? (decision.denied === true ? "" : reasonFor(user, attributes)),
  );
}

/** @param more additional detail for the message */
export function forbiddenStatus(user: UserInfo, attributes: RequestAttributes, more = ""): FailureStatus {
  const why = forbiddenMessage(user, attributes) + (more === "" ? "" : `: ${more}`);
  if (attributes.kind === "path") return failure(403, "Forbidden", `forbidden: ${why}`, {});
  return forbiddenRequest({ group: attributes.apiGroup, resource: attributes.resource }, attributes.name, why);
}
