// Compares the two responses to one write: status, causes, warnings and the returned object. It reports every
// difference, so that a known one cannot hide another. Details read "Kubernetes' value -> triarch's value".
import { exactJson, type JsonObject, type JsonValue, parseExactJson } from "@triarch/apimachinery";
import { valueDifferences, withPlaceholders } from "../../../../test/recorded/compare.ts";
import { type ApiResponse, type Both, isSuccess } from "../client.ts";
import type { Difference } from "../difference.ts";
import { type Edit, edited, isObject, listAt, type Path, shown, stringAt, valueAt } from "../documents.ts";
import { fieldOf, wordingOf } from "./causes.ts";
import { permissionsOf } from "../surface/bootstrap.ts";

type Finding = Omit<Difference, "kind">;

interface Cause {
  readonly field: string;
  readonly reason: string;
  readonly message: string;
}

export function compareResponses(kind: string, sent: JsonObject, responses: Both<ApiResponse>): readonly Difference[] {
  const [theirs, ours] = [comparable(responses.kubernetes, sent), comparable(responses.triarch, sent)];
  const warnings = warningFindings(theirs.warnings, ours.warnings);
  // triarch adapts an object that was exported from a cluster, so that the rest of its response is about another object.
  const adapted = warnings.filter(({ detail }) => detail.startsWith("warning only in triarch: exported "));
  if (adapted.length > 0) return adapted.map((finding) => ({ kind, sent, ...finding }));
  const findings = isSuccess(theirs) && theirs.status === ours.status ? objectFindings : failureFindings;
  // A field that triarch does not know is one piece of work, and its absence from the response is no second one.
  const unknown = ours.warnings.flatMap((text) => /^unknown field ".*?(\w+)"$/.exec(text)?.[1] ?? []);
  const isConsequence = ({ area, detail }: Finding): boolean =>
    area === "defaults" &&
    warnings.length > 0 &&
    detail.endsWith("absent") &&
    unknown.some((name) => new RegExp(`(^|[.:])${name}\\b`).test(detail));
  return [...warnings, ...findings(theirs, ours, kind).filter((finding) => !isConsequence(finding))].map((finding) => ({
    kind,
    sent,
    ...finding,
  }));
}

/** Replaces what each server chooses for itself: times, uids, allocations and generated names. */
function comparable({ status, body, warnings }: ApiResponse, sent: JsonObject): ApiResponse {
  const prefix = stringAt(sent, "metadata", "name") === "" ? stringAt(sent, "metadata", "generateName") : "";
  const start = exactJson(prefix.slice(0, 58))
    .slice(1, -1)
    .replace(/[\\^$.*+?()[\]{}|]/g, "\\$&");
  const generated = new RegExp(`(?<=")${start}[b-df-hj-np-tv-xz24-9]{5}(?=\\\\?")`, "g");
  const text = exactJson(body).replace(/kube-api-access-[a-z0-9]{5}/g, "kube-api-access-<random>");
  const named = parseExactJson(prefix === "" ? text : text.replace(generated, "<name>")) as JsonValue;
  return { status, body: withPlaceholders(withSortedRules(named)), warnings };
}

/** The rules of a SelfSubjectRulesReview have no defined order and may repeat, so their permissions are compared. */
function withSortedRules(body: JsonValue): JsonValue {
  if (!isObject(body) || body["kind"] !== "SelfSubjectRulesReview") return body;
  const permissions = (path: Path): Edit => ({
    path,
    value: [...new Set(listAt(body, ...path).flatMap(permissionsOf))].sort().join(", "),
  });
  return edited(body, [permissions(["status", "resourceRules"]), permissions(["status", "nonResourceRules"])]);
}

function warningFindings(theirs: readonly string[], ours: readonly string[]): readonly Finding[] {
  const finding = (server: string, text: string): Finding => {
    const detail = `warning only in ${server}: ${text}`;
    const unknown = /^unknown field "(.*)"$/.exec(text)?.[1];
    if (unknown !== undefined) return { area: "fields", detail, cause: `unknown to ${server}: ${fieldOf(unknown)}` };
    const [, path = "", rest = text] = /^(\S+): (.*)/s.exec(text) ?? [];
    return { area: "validation", detail, cause: `warning only in ${server}: ${fieldOf(path)} ${wordingOf(rest)}` };
  };
  return [
    ...without(theirs, ours, String).map((text) => finding("Kubernetes", text)),
    ...without(ours, theirs, String).map((text) => finding("triarch", text)),
  ];
}

function objectFindings(theirs: ApiResponse, ours: ApiResponse, kind: string): readonly Finding[] {
  return [...valueDifferences(theirs.body, ours.body)].map(({ path, wanted, found }) => {
    const change = wanted === undefined ? "only in triarch" : found === undefined ? "only in Kubernetes" : "differs";
    const managed = /^\.metadata\.managedFields(?:\[\d+\]\.fieldsV1(\.f:\w+))?/.exec(path);
    return {
      area: "defaults",
      detail: `${path.slice(1)}: ${shown(wanted)} -> ${shown(found)}`,
      cause: `${managed === null ? fieldOf(path) : `${kind} managedFields${managed[1] ?? ""}`} ${change}`,
    };
  });
}

function failureFindings(theirs: ApiResponse, ours: ApiResponse, kind: string): readonly Finding[] {
  const [wanted, found] = [causesOf(theirs), causesOf(ours)];
  if (/and more: fix these \d+ errors to see the others]$/.test(messageOf(ours)) && wanted.length > found.length) {
    const detail = `triarch returns ${found.length} of ${wanted.length} causes`;
    const own = causeFindings(wanted, found, kind).filter(({ cause }) => !/^[a-z ]+ in Kubernetes/.test(cause));
    return [{ area: "validation", detail, cause: "triarch returns fewer causes" }, ...own];
  }
  const hasCauses = (response: ApiResponse): boolean => response.status === 422 && causesOf(response).length > 0;
  if ([theirs, ours].some(hasCauses) && [theirs, ours].every((one) => hasCauses(one) || isSuccess(one))) {
    const statuses = `${theirs.status} -> ${ours.status}`;
    return causeFindings(wanted, found, kind).map(({ detail, ...rest }) => ({
      ...rest,
      detail: `${statuses}, ${detail}`,
    }));
  }
  const [left, right] = [summaryOf(theirs), summaryOf(ours)];
  if (left === right) return causeFindings(wanted, found, kind);
  const cause = [theirs, ours].map((one) => `${one.status} ${hasCauses(one) ? "" : wordingOf(messageOf(one))}`);
  return [{ area: "validation", detail: `${left} -> ${right}`, cause: cause.join(" -> ") }];
}

/** The order of causes is not compared, because Kubernetes validates maps in random order. */
function causeFindings(theirs: readonly Cause[], ours: readonly Cause[], kind: string): readonly Finding[] {
  const text = ({ field, reason, message }: Cause): string => `${field} (${reason}) ${message}`;
  const finding = (start: string, cause: Cause, end = ""): Finding => ({
    area: "validation",
    detail: `${start}: ${text(cause)}${end}`,
    // A kind that validates its metadata or its spec once more repeats all their errors.
    cause: start.startsWith("more often")
      ? `${start}: ${kind} ${cause.field.split(/[.[]/)[0] ?? ""}`
      : `${start}: ${fieldOf(cause.field)} ${wordingOf(cause.message)}`,
  });
  const extra = without(ours, theirs, text);
  const missing = without(theirs, ours, text).map((cause) => {
    const index = extra.findIndex(({ field, reason }) => field === cause.field && reason === cause.reason);
    const [reworded] = index < 0 ? [] : extra.splice(index, 1);
    if (reworded !== undefined) return finding("message", cause, ` -> ${reworded.message}`);
    return finding(ours.map(text).includes(text(cause)) ? "more often in Kubernetes" : "only in Kubernetes", cause);
  });
  const start = (cause: Cause): string =>
    theirs.map(text).includes(text(cause)) ? "more often in triarch" : "only in triarch";
  return [...missing, ...extra.map((cause) => finding(start(cause), cause))];
}

function causesOf({ body }: ApiResponse): readonly Cause[] {
  return listAt(valueAt(body, ["details"]), "causes").map((cause) => ({
    field: stringAt(cause, "field"),
    reason: stringAt(cause, "reason"),
    message: stringAt(cause, "message"),
  }));
}

function messageOf(response: ApiResponse): string {
  return isSuccess(response) ? "" : stringAt(response.body, "message") || shown(response.body);
}

function summaryOf(response: ApiResponse): string {
  if (isSuccess(response)) return String(response.status);
  return `${response.status} ${stringAt(response.body, "reason")}: ${messageOf(response)}`;
}

/** Subtracts one multiset from another. */
function without<T>(items: readonly T[], others: readonly T[], keyOf: (item: T) => string): T[] {
  const left = others.map(keyOf);
  return items.filter((item) => {
    const index = left.indexOf(keyOf(item));
    if (index >= 0) left.splice(index, 1);
    return index < 0;
  });
}
