// Parses the query parameters of lists and watches. Combinations that Kubernetes forbids are rejected here, so storage
// sees only valid ones.
import { type ResourceInfo, strategyFor } from "@triarch/api";
import {
  badRequest,
  catchUpParameter,
  type FieldError,
  forbidden,
  invalidObject,
  notSupported,
  parseFieldSelector,
  parseLabelSelector,
  StatusError,
} from "@triarch/apimachinery";
import { queryInteger } from "../request/query-integer.ts";
import { isTrue } from "../request/request-info.ts";
import type { FieldMatcher, LabelMatcher } from "@triarch/api-storage";

export interface ParsedListOptions {
  readonly labelSelector: LabelMatcher | undefined;
  readonly fieldSelector: FieldMatcher | undefined;
  /** Replaces `fieldSelector` when it can only be evaluated after webhook conversion. */
  readonly convertedSelector?: FieldMatcher;
  readonly resourceVersion: string;
  readonly resourceVersionMatch: "Exact" | "NotOlderThan" | undefined;
  readonly limit: number;
  readonly continue: string;
  readonly sendInitialEvents: boolean | undefined;
  readonly allowBookmarks: boolean;
  /** The watch ends when it has reached the present. */
  readonly catchesUp: boolean;
  /** Undefined if the client did not set one. */
  readonly timeoutSeconds: number | undefined;
}

/** @throws StatusError 400 | 422 */
export function readListOptions(
  resource: ResourceInfo,
  query: URLSearchParams,
  verb: "list" | "watch" | "deletecollection",
): ParsedListOptions {
  const fieldText = query.get("fieldSelector") ?? "";
  const labelText = query.get("labelSelector") ?? "";
  const initial = query.get("sendInitialEvents");
  const given = {
    resourceVersion: query.get("resourceVersion") ?? "",
    match: query.get("resourceVersionMatch") ?? "",
    continueToken: query.get("continue") ?? "",
    sendInitialEvents: initial === null ? undefined : isTrue(initial),
    watch: verb === "watch",
  };
  const timeoutSeconds = queryInteger(query, "timeoutSeconds");
  const limit = queryInteger(query, "limit") ?? 0;
  const errors = versionErrors(given);
  if (errors.length > 0)
    throw new StatusError(invalidObject({ group: "meta.k8s.io", kind: "ListOptions" }, "", errors));
  if (given.continueToken !== "" && given.resourceVersion !== "" && given.resourceVersion !== "0") {
    throw new StatusError(badRequest("specifying resource version is not allowed when using continue"));
  }
  return {
    labelSelector: labelText === "" ? undefined : labelMatcher(labelText),
    ...fieldMatchers(resource, fieldText),
    resourceVersion: given.resourceVersion,
    resourceVersionMatch: given.match === "" ? undefined : (given.match as "Exact" | "NotOlderThan"),
    limit,
    continue: given.continueToken,
    // A watch that starts with the current state always marks the end of it, even without `sendInitialEvents`.
    sendInitialEvents:
      given.sendInitialEvents ?? (given.watch && /^0?$/.test(given.resourceVersion) ? true : undefined),
    allowBookmarks: isTrue(query.get("allowWatchBookmarks")),
    catchesUp: isTrue(query.get(catchUpParameter)),
    timeoutSeconds,
  };
}

interface VersionOptions {
  readonly resourceVersion: string;
  readonly match: string;
  readonly continueToken: string;
  readonly sendInitialEvents: boolean | undefined;
  readonly watch: boolean;
}

function versionErrors({
  resourceVersion,
  match,
  continueToken,
  sendInitialEvents,
  watch,
}: VersionOptions): FieldError[] {
  const field = "resourceVersionMatch";
  if (watch) return watchErrors({ match, continueToken, sendInitialEvents });
  const errors: FieldError[] = [];
  if (match !== "") {
    if (resourceVersion === "")
      errors.push(forbidden(field, "resourceVersionMatch is forbidden unless resourceVersion is provided"));
    if (continueToken !== "")
      errors.push(forbidden(field, "resourceVersionMatch is forbidden when continue is provided"));
    if (match !== "Exact" && match !== "NotOlderThan")
      errors.push(notSupported(field, match, ["Exact", "NotOlderThan", ""]));
    if (match === "Exact" && resourceVersion === "0") {
      errors.push(forbidden(field, 'resourceVersionMatch "exact" is forbidden for resourceVersion "0"'));
    }
  }
  if (sendInitialEvents !== undefined)
    errors.push(forbidden("sendInitialEvents", "sendInitialEvents is forbidden for list"));
  return errors;
}

function watchErrors({
  match,
  continueToken,
  sendInitialEvents,
}: Pick<VersionOptions, "match" | "continueToken" | "sendInitialEvents">): FieldError[] {
  const field = "resourceVersionMatch";
  const errors: FieldError[] = [];
  if (sendInitialEvents !== undefined && match !== "NotOlderThan")
    errors.push(forbidden(field, "sendInitialEvents requires setting resourceVersionMatch to NotOlderThan"));
  if (match === "") return errors;
  if (sendInitialEvents === undefined)
    errors.push(forbidden(field, "resourceVersionMatch is forbidden for watch unless sendInitialEvents is provided"));
  if (match !== "NotOlderThan") errors.push(notSupported(field, match, ["NotOlderThan"]));
  if (continueToken !== "")
    errors.push(forbidden(field, "resourceVersionMatch is forbidden when continue is provided"));
  return errors;
}

function labelMatcher(text: string): LabelMatcher | undefined {
  return parseLabelSelector(text);
}

function fieldMatchers(
  resource: ResourceInfo,
  text: string,
): Pick<ParsedListOptions, "fieldSelector" | "convertedSelector"> {
  if (text === "") return { fieldSelector: undefined };
  const selector = parseFieldSelector(
    text,
    strategyFor(resource).supportedFieldSelectors,
    resource.custom !== undefined,
  );
  const needsConversion =
    resource.custom?.conversion !== undefined &&
    selector.requirements.some(({ field }) => !field.startsWith("metadata."));
  return needsConversion ? { fieldSelector: undefined, convertedSelector: selector } : { fieldSelector: selector };
}
