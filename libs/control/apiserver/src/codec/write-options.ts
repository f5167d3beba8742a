// The query parameters that every write takes.
import {
  type FieldError,
  forbidden,
  invalid,
  invalidObject,
  notSupported,
  memoized,
  required,
  StatusError,
  tooLong,
} from "@triarch/apimachinery";
import { flatText } from "@triarch/base";
import type { ApiRequest } from "../request/response.ts";
import { isTrue } from "../request/request-info.ts";
import { dryRunErrors } from "../registry/delete-options.ts";

export type FieldValidation = "Strict" | "Warn" | "Ignore";

export interface WriteOptions {
  readonly dryRun: boolean;
  readonly fieldValidation: FieldValidation;
  /** An apply may take fields from other managers. */
  readonly force: boolean;
}

const fieldManagerBytesMax = 128;
const unprintable = /\p{C}|\p{Zl}|\p{Zp}|(?! )\p{Zs}/u;

/** The `fieldManager` parameter, or else the first part of the user agent. */
export function fieldManagerOf({ query, headers }: Pick<ApiRequest, "query" | "headers">): string {
  const named = query.get("fieldManager") ?? "";
  return named === "" ? managerOfAgent(headers["user-agent"] ?? "") : named;
}

/** The size of the cache of user agents. Each client sends the same one with every write. */
const agentsMax = 1_000;
const agentLengthMax = 256;

const managerOfAgent = memoized(
  agentsMax,
  (agent) => {
    let manager = "";
    for (const character of agent.split("/")[0] ?? "") {
      if (unprintable.test(character)) continue;
      if (Buffer.byteLength(manager + character) > fieldManagerBytesMax) break;
      manager += character;
    }
    return flatText(manager);
  },
  agentLengthMax,
);

/** Returns one error per unprintable character, with its code point and byte offset. */
function unprintableErrors(manager: string): readonly FieldError[] {
  if (!unprintable.test(manager)) return [];
  const errors: FieldError[] = [];
  let position = 0;
  for (const character of manager) {
    const code = (character.codePointAt(0) ?? 0).toString(16).toUpperCase().padStart(4, "0");
    if (unprintable.test(character)) {
      errors.push(invalid("fieldManager", manager, `invalid character U+${code} (at position ${position})`));
    }
    position += Buffer.byteLength(character);
  }
  return errors;
}

/**
 * @param kind the kind that errors name: CreateOptions, UpdateOptions or PatchOptions
 * @param isApply true for a server-side apply, which must name its field manager
 * @throws StatusError 422
 */
export function readWriteOptions(query: URLSearchParams, kind: string, isApply = false): WriteOptions {
  const errors: FieldError[] = [];
  const dryRun = query.getAll("dryRun");
  errors.push(...dryRunErrors(dryRun));
  const manager = query.get("fieldManager") ?? "";
  if (Buffer.byteLength(manager) > fieldManagerBytesMax) errors.push(tooLong("fieldManager", fieldManagerBytesMax));
  errors.push(...unprintableErrors(manager));
  if (isApply && manager === "") errors.push(required("fieldManager", "is required for apply patch"));
  if (kind === "PatchOptions" && !isApply && query.has("force")) {
    errors.push(forbidden("force", "may not be specified for non-apply patch"));
  }
  const validation = query.get("fieldValidation") ?? "";
  if (!["", "Ignore", "Strict", "Warn"].includes(validation)) {
    errors.push(notSupported("fieldValidation", validation, ["", "Ignore", "Strict", "Warn"]));
  }
  if (errors.length > 0) throw new StatusError(invalidObject({ group: "meta.k8s.io", kind }, "", errors));
  return {
    dryRun: dryRun.length > 0,
    fieldValidation: validation === "" ? "Warn" : (validation as FieldValidation),
    force: isTrue(query.get("force")),
  };
}
