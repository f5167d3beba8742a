// Applies a patch and decodes the result like a request body. A malformed patch gets 400. A patch whose result cannot
// be decoded gets 422, and the message quotes the patch (strategic merge) or the result (other types).
import {
  applyJsonPatch,
  applyMergePatch,
  applyStrategicMergePatch,
  customPatchContentTypes,
  fieldSchema,
  type Finding,
  findingsMax,
  findingText,
  finishStages,
  goValueText,
  JsonSyntaxError,
  jsonTypeName,
  malformedPatch,
  parseJson,
  type PatchError,
  type Stages,
  unreadablePatch,
} from "@triarch/api";
import {
  documentValuesMax,
  exactJson,
  isObject,
  type JsonObject,
  type JsonValue,
  type MutableObject,
  StatusError,
  textAt,
  unsupportedMediaType,
  unsupportedPatchType,
  workLimit,
} from "@triarch/apimachinery";
import type { Platform } from "@triarch/platform";
import type { ApiRequest } from "../request/response.ts";
import { bodyText } from "../codec/body-text.ts";
import { contentTypeOf, type ExpectedKind, markedAs, otherKind } from "../codec/body.ts";
import { checkCustomType, missingKindText } from "../codec/custom-kind.ts";
import { readForRelease } from "../codec/read-for-release.ts";
import { checkObjectSize } from "../registry/large-objects.ts";
import type { FieldValidation } from "../codec/write-options.ts";

/** @throws StatusError 400 | 413 | 415 | 422 */
export type ApplyPatch = (current: JsonObject) => MutableObject;

const operationFields: ReadonlySet<string> = new Set(["op", "path", "from", "value"]);

/** Returns a function that applies the body's patch. The content type selects the patch format. */
export function readPatch(
  platform: Platform,
  request: ApiRequest,
  expected: ExpectedKind,
  validation: FieldValidation,
): ApplyPatch {
  const stagesOf = readStagedPatch(platform, request, expected, validation);
  return (current) => finishStages(stagesOf(current));
}

/** `readPatch` for a caller that pauses between patching and reading the result. */
export function readStagedPatch(
  platform: Platform,
  request: ApiRequest,
  expected: ExpectedKind,
  validation: FieldValidation,
): (current: JsonObject) => Stages<MutableObject> {
  switch (contentTypeOf(request)) {
    case "application/json-patch+json": {
      const { patch, strict } = jsonPatch(parsePatch(request.body, validation), validation);
      return function* (current) {
        const document = applyJsonPatch(current, patch);
        yield;
        // Operations can nest and copy values far beyond what a body may hold.
        checkObjectSize(platform, document, current);
        const reject = (problem: string): PatchError => unreadablePatch(exactJson(document), problem);
        yield;
        return read({ document, strict, expected, validation, request, reject });
      };
    }
    case "application/merge-patch+json": {
      const { value, strict } = parsePatch(request.body, validation);
      if (value === null) throw malformedPatch("Invalid JSON Patch");
      return function* (current) {
        const document = applyMergePatch(current, value);
        const reject = (problem: string): PatchError => unreadablePatch(exactJson(document), problem);
        yield;
        return read({ document, strict, expected, validation, request, reject });
      };
    }
    case "application/strategic-merge-patch+json": {
      // Only built-in types define merge strategies.
      if (expected.custom !== undefined) throw new StatusError(unsupportedMediaType(customPatchContentTypes));
      const { value, strict } = parsePatch(request.body, validation);
      return function* (current) {
        const { kind, apiVersion } = expected;
        // The path determines the kind, so a kind in the patch is ignored.
        const merged = applyStrategicMergePatch(current, value ?? {}, expected.typeName, fieldSchema);
        const reject = (problem: string): PatchError => unreadablePatch(goValueText(value), problem);
        const document = { ...merged, kind, apiVersion };
        yield;
        return read({ document, strict, expected, validation, request, reject, converted: true });
      };
    }
    default:
      throw new StatusError(unsupportedPatchType());
  }
}

interface ParsedPatch {
  readonly value: JsonValue;
  /** Duplicate keys in the patch, which only strict field validation reports. */
  readonly strict: readonly string[];
}

function parsePatch(body: Uint8Array, validation: FieldValidation): ParsedPatch {
  try {
    const { value, duplicates } = parseJson(bodyText(body), {
      findDuplicates: validation !== "Ignore",
      valuesMax: workLimit(documentValuesMax),
    });
    return { value, strict: duplicates.map(findingText) };
  } catch (error) {
    if (error instanceof JsonSyntaxError) throw malformedPatch("invalid JSON patch");
    throw error;
  }
}

/** `null` is an empty patch. Unknown keys in an operation are reported like unknown fields. */
function jsonPatch(
  { value, strict }: ParsedPatch,
  validation: FieldValidation,
): { readonly patch: JsonValue; readonly strict: readonly string[] } {
  const patch = value ?? [];
  if (validation === "Ignore" && !Array.isArray(patch)) {
    const type = jsonTypeName(patch);
    throw malformedPatch(`json: cannot unmarshal ${type} into Go value of type jsonpatch.Patch`);
  }
  const operations = Array.isArray(patch) ? (patch as readonly JsonValue[]) : [];
  const unknown = operations.flatMap((operation, i) =>
    Object.keys(isObject(operation) ? operation : {})
      .filter((field) => !operationFields.has(field))
      .map((field): Finding => ({ kind: "unknownField", path: `[${i}].${field}` })),
  );
  const texts = [...strict, ...unknown.slice(0, findingsMax).map(findingText)];
  return { patch, strict: texts.map((text) => `json patch ${text}`) };
}

interface Patched {
  readonly document: JsonObject;
  readonly strict: readonly string[];
  readonly expected: ExpectedKind;
  readonly validation: FieldValidation;
  readonly request: Pick<ApiRequest, "warnings" | "release">;
  readonly reject: (problem: string) => PatchError;
  /** Set for strategic merge patches, which word type errors differently and sort unknown fields by name. */
  readonly converted?: true;
}

function read({ document, strict, expected, validation, request, reject, converted }: Patched): MutableObject {
  const { warnings, release } = request;
  if (expected.custom !== undefined) {
    if (textAt(document, "kind") === "") throw reject(missingKindText(exactJson(document)));
    checkCustomType(document, expected);
  }
  const other = otherKind(document, expected);
  if (other !== undefined) throw reject(other.why);
  const { object, findings } = readForRelease(release, expected, document);
  const wrong = findings.find((finding) => finding.kind === "wrongType");
  if (wrong !== undefined) throw reject(converted === true ? wrong.conversion : wrong.message);
  const minded = [...strict, ...textsOf(findings, converted === true)];
  if (validation === "Strict" && minded.length > 0) throw reject(`strict decoding error: ${minded.join(", ")}`);
  if (validation === "Warn") warnings.push(...minded.filter((text) => !warnings.includes(text)));
  return markedAs(expected, object, document);
}

function textsOf(findings: readonly Finding[], sorted: boolean): readonly string[] {
  const texts = findings.map(findingText);
  return sorted ? texts.sort() : texts;
}
