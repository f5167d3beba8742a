// Parses DeleteOptions from the body, or from the query if there is no body.
import {
  type FieldError,
  invalid,
  invalidObject,
  isNumeric,
  type JsonObject,
  listAt,
  notSupported,
  objectAt,
  StatusError,
  textAt,
} from "@triarch/apimachinery";
import { queryInteger } from "../request/query-integer.ts";
import { isTrue } from "../request/request-info.ts";
import type { Preconditions } from "@triarch/api-storage";

export type Propagation = "Foreground" | "Background" | "Orphan";

export interface DeleteOptions {
  readonly gracePeriodSeconds: number | undefined;
  /** If undefined, the object's finalizers decide. */
  readonly propagation: Propagation | undefined;
  /** The deprecated form; with false, the response is 202 while the object still exists. */
  readonly orphanDependents: boolean | undefined;
  readonly preconditions: Preconditions;
  readonly dryRun: boolean;
  /** Only the delete of a single object may have it. */
  readonly ignoresReadError: boolean;
}

const ignoreReadError = "ignoreStoreReadErrorWithClusterBreakingPotential";
/** These need the object. */
const excludedByIgnore = ["propagationPolicy", "orphanDependents", "gracePeriodSeconds", "preconditions"];

const propagations: readonly string[] = ["Foreground", "Background", "Orphan", "nil"];

/**
 * As in Kubernetes, the query is ignored if there is a body. `dryRun` is an exception: it is honored in either place,
 * so that a client that requests it never loses the object.
 * @throws StatusError 422
 */
export function readDeleteOptions(body: JsonObject | undefined, query: URLSearchParams): DeleteOptions {
  const given = body ?? fromQuery(query);
  const errors: FieldError[] = [];
  const policy = textAt(given, "propagationPolicy");
  const orphan = given["orphanDependents"];
  if (policy !== "" && orphan !== undefined && orphan !== null) {
    const why = "orphanDependents and deletionPropagation cannot be both set";
    errors.push(invalid("propagationPolicy", policy, why));
  }
  if (policy !== "" && (!propagations.includes(policy) || policy === "nil")) {
    errors.push(notSupported("propagationPolicy", policy, propagations));
  }
  const dryRun = [...listAt(given, "dryRun"), ...(body === undefined ? [] : query.getAll("dryRun"))];
  errors.push(...dryRunErrors(dryRun));
  const ignoresReadError = given[ignoreReadError] === true;
  for (const field of ignoresReadError ? excludedByIgnore : []) {
    if ((given[field] ?? "") !== "")
      errors.push(invalid(ignoreReadError, true, `cannot be set together with .${field}`));
  }
  if (errors.length > 0) throw invalidOptions(errors);
  const grace = given["gracePeriodSeconds"];
  const preconditions = objectAt(given, "preconditions") ?? {};
  const [uid, resourceVersion] = [textAt(preconditions, "uid"), textAt(preconditions, "resourceVersion")];
  return {
    // A negative grace period counts as one second, as in Kubernetes.
    gracePeriodSeconds: isNumeric(grace) ? (grace < 0 ? 1 : Number(grace)) : undefined,
    propagation: policy === "" ? propagationOfOrphan(orphan) : (policy as Propagation),
    orphanDependents: typeof orphan === "boolean" ? orphan : undefined,
    preconditions: {
      ...(uid === "" ? {} : { uid }),
      ...(resourceVersion === "" ? {} : { resourceVersion }),
    },
    dryRun: dryRun.length > 0,
    ignoresReadError,
  };
}

/** @throws StatusError 422 */
export function checkCollectionOptions({ ignoresReadError }: DeleteOptions): void {
  const why = "is not allowed with DELETECOLLECTION, try again after removing the option";
  if (ignoresReadError) throw invalidOptions([invalid(ignoreReadError, true, why)]);
}

function invalidOptions(errors: readonly FieldError[]): StatusError {
  return new StatusError(invalidObject({ group: "meta.k8s.io", kind: "DeleteOptions" }, "", errors));
}

export function dryRunErrors(values: readonly unknown[]): readonly FieldError[] {
  if (values.every((value) => value === "All")) return [];
  const shown = values.filter((value) => typeof value === "string");
  return [{ type: "FieldValueNotSupported", field: "dryRun", detail: 'supported values: "All"', badValue: shown }];
}

function propagationOfOrphan(orphan: unknown): Propagation | undefined {
  if (orphan === true) return "Orphan";
  return orphan === false ? "Background" : undefined;
}

function fromQuery(query: URLSearchParams): JsonObject {
  const grace = queryInteger(query, "gracePeriodSeconds");
  const orphan = query.get("orphanDependents");
  const ignore = query.get(ignoreReadError);
  return {
    ...(ignore === null ? {} : { [ignoreReadError]: isTrue(ignore) }),
    ...(grace === undefined ? {} : { gracePeriodSeconds: grace }),
    ...(orphan === null ? {} : { orphanDependents: isTrue(orphan) }),
    propagationPolicy: query.get("propagationPolicy") ?? "",
    dryRun: query.getAll("dryRun"),
  };
}
