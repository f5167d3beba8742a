// Identifies long-running requests, and limits how long other requests may queue for a seat.
import { badRequest, standbyPath, StatusError } from "@triarch/apimachinery";
import type { RequestAttributes } from "@triarch/auth";
import { parseDurationMs } from "@triarch/etcd-server";
import { isExtensionPath } from "../request/extension.ts";

/** The default request timeout. It also limits how long a request holds seats after its response is ready. */
export const requestTimeoutMs = 60_000;
/** The fraction of its timeout that a request may spend in a queue. */
const waitFraction = 1 / 4;
const longRunningSubresources: ReadonlySet<string> = new Set(["attach", "exec", "proxy", "log", "portforward"]);

/** Matches Kubernetes. Watches are not included: they start like a list and hold seats until they are initialized. */
export function isLongRunning(attributes: RequestAttributes): boolean {
  if (attributes.kind === "path") return isExtensionPath(attributes.path) || attributes.path === standbyPath;
  return attributes.verb === "proxy" || longRunningSubresources.has(attributes.subresource);
}

/** A quarter of the client's `timeout` parameter (such as `30s`), and at most 15 s. */
export function waitLimitMs(query: URLSearchParams): number {
  const given = query.get("timeout");
  const timeoutMs = given === null ? undefined : parseDurationMs(given);
  return Math.min(timeoutMs ?? requestTimeoutMs, requestTimeoutMs) * waitFraction;
}

/** @throws StatusError 400 if `timeout` is not a duration, unless the request is a watch or long-running */
export function checkTimeout(attributes: RequestAttributes, query: URLSearchParams): void {
  const given = query.get("timeout") ?? "";
  if (given === "" || given === "0" || attributes.verb === "watch" || isLongRunning(attributes)) return;
  if (parseDurationMs(given) !== undefined) return;
  const what = /^[-+]?[\d.]+$/.test(given) ? "missing unit in" : "invalid";
  const why = `time: ${what} duration ${JSON.stringify(given)}`;
  throw new StatusError(badRequest(`invalid timeout specified in the request URL - ${why}`));
}
