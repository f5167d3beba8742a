// Decodes JSON, YAML and Kubernetes protobuf request bodies into canonical documents of the expected kind.
import {
  type CustomType,
  decodeProtobuf,
  decodingErrorText,
  type Finding,
  findingText,
  foldRepeated,
  inTextOrder,
  JsonSyntaxError,
  jsonTypeName,
  parseJson,
  ProtobufError,
  type ServedRelease,
  typeNameOfKind,
} from "@triarch/api";
import {
  badRequest,
  childOf,
  documentValuesMax,
  exactJson,
  isObject,
  type JsonObject,
  type JsonValue,
  type MutableObject,
  objectAt,
  StatusError,
  textAt,
  unsupportedMediaType,
  workLimit,
} from "@triarch/apimachinery";
import { lookupTable, utf8, utf8Text } from "@triarch/base";
import type { Platform } from "@triarch/platform";
import { pauseAfterParsing } from "../request/pause.ts";
import type { ApiRequest } from "../request/response.ts";
import { bodyText } from "./body-text.ts";
import { checkCustomKind } from "./custom-kind.ts";
import { readForRelease } from "./read-for-release.ts";
import type { FieldValidation } from "./write-options.ts";
import { YamlError, yamlErrorsHead } from "./yaml.ts";
import { readYamlBody } from "./yaml-thread.ts";
import { floatLiteralError } from "./float-literals.ts";

export type BodyEncoding = "json" | "yaml" | "protobuf";

/** The kind that a path accepts. */
export interface ExpectedKind {
  readonly apiVersion: string;
  readonly kind: string;
  readonly typeName: string;
  /** Set for custom resources. */
  readonly custom?: CustomType;
  /** Set for request options, which clients may send with any group version. */
  readonly anyVersion?: boolean;
  /** If set, errors omit the prefix that names the expected kind, and no other kind is recognized. */
  readonly plainErrors?: boolean;
}

const bodyTypes: Readonly<Record<string, BodyEncoding>> = lookupTable({
  "": "json",
  "application/json": "json",
  "application/yaml": "yaml",
  "application/vnd.kubernetes.protobuf": "protobuf",
});
const acceptedTypes = ["application/json", "application/yaml", "application/vnd.kubernetes.protobuf"];
/** Maximum characters of a body that an error message quotes. */
const shownCharactersMax = 30;

/** The content type without parameters, in lower case. */
export function contentTypeOf(request: ApiRequest): string {
  return (request.headers["content-type"] ?? "").split(";")[0]?.trim().toLowerCase() ?? "";
}

/** @throws StatusError 415 */
function bodyEncoding(request: ApiRequest): BodyEncoding {
  const encoding = bodyTypes[contentTypeOf(request)];
  if (encoding === undefined) throw new StatusError(unsupportedMediaType(acceptedTypes));
  return encoding;
}

/**
 * Decodes the body as `expected`, and rejects other kinds. Kind and version are optional except for custom resources.
 * @throws StatusError 400 | 413 | 415 | 429
 */
export async function decodeBody(
  platform: Platform,
  request: ApiRequest,
  expected: ExpectedKind,
  validation: FieldValidation,
): Promise<MutableObject> {
  const encoding = bodyEncoding(request);
  if (encoding === "protobuf" && expected.custom !== undefined) {
    throw new StatusError(unsupportedMediaType(acceptedTypes.slice(0, 2)));
  }
  const parsed = await parseBody(platform, request, encoding, expected, validation);
  await pauseAfterParsing(platform, request.body);
  const object = asKind({ ...parsed, expected, validation, warnings: request.warnings, release: request.release });
  await pauseAfterParsing(platform, request.body);
  return object;
}

export interface KindCheck {
  readonly document: JsonObject;
  readonly duplicates: readonly Finding[];
  /** Further problems that only strict field validation reports. */
  readonly strict?: readonly string[];
  /** The JSON that the document was read from. */
  readonly text?: string;
  readonly expected: ExpectedKind;
  readonly validation: FieldValidation;
  readonly warnings: string[];
  readonly release: ServedRelease | undefined;
}

/** Converts a parsed document to the canonical form of its kind. @throws StatusError 400 */
function asKind(check: KindCheck): MutableObject {
  const { document, duplicates, strict = [], text = "", expected, validation, warnings } = check;
  if (expected.custom === undefined) checkKind(document, expected);
  else {
    const body = text === "" ? exactJson(document) : text;
    checkCustomKind(document, expected, body, shown(utf8(body.slice(0, shownCharactersMax + 1))));
  }
  const { object, findings } = readForRelease(check.release, expected, document);
  const all = expected.custom === undefined ? inTextOrder(text, duplicates, findings) : [...duplicates, ...findings];
  const minded = [...strict, ...all.map(findingText)];
  const rejected =
    validation === "Strict" && minded.length > 0 ? `strict decoding error: ${minded.join(", ")}` : undefined;
  const problem =
    decodingErrorText(all, false) ??
    (expected.custom === undefined ? floatLiteralError(expected.typeName, text) : undefined) ??
    rejected;
  if (problem !== undefined)
    throw new StatusError(
      badRequest(expected.plainErrors === true ? problem : `${cannotHandle(expected)}: ${problem}`),
    );
  if (validation === "Warn") warnings.push(...minded.flatMap(eachWarning));
  return markedAs(expected, object, document);
}

/** A YAML error is reported as one error, or as one warning per line. */
function eachWarning(text: string): readonly string[] {
  const [head, ...lines] = text.split("\n");
  return head === yamlErrorsHead ? lines.map((line) => line.trim()) : [text];
}

/** Restores the fields that decoding to the canonical form drops. */
export function markedAs(expected: ExpectedKind, object: MutableObject, document: JsonObject): MutableObject {
  object["kind"] = expected.kind;
  object["apiVersion"] = expected.apiVersion;
  // Canonical documents omit empty lists, but this one is a request to reset the managed fields.
  const managedFields = objectAt(document, "metadata")?.["managedFields"];
  if (Array.isArray(managedFields) && managedFields.length === 0) childOf(object, "metadata")["managedFields"] = [];
  return object;
}

async function parseBody(
  platform: Platform,
  request: ApiRequest,
  encoding: BodyEncoding,
  expected: ExpectedKind,
  validation: FieldValidation,
): Promise<Pick<KindCheck, "document" | "duplicates" | "strict" | "text">> {
  const { body } = request;
  if (encoding === "protobuf") return { document: readProtobuf(body), duplicates: [] };
  try {
    if (encoding === "yaml") {
      const { value, duplicates } = await readYamlBody(platform, request);
      return { document: objectOf(value), duplicates: [], strict: duplicates === undefined ? [] : [duplicates] };
    }
    const text = bodyText(body);
    const isTyped = expected.custom === undefined;
    const options = { findDuplicates: isTyped || validation !== "Ignore", valuesMax: workLimit(documentValuesMax) };
    const { value, duplicates } = parseJson(text, options);
    const isFolded = isTyped && duplicates.length > 0;
    if (isFolded) await pauseAfterParsing(platform, body);
    return { document: objectOf(isFolded ? foldRepeated(text) : value), duplicates, text };
  } catch (error) {
    if (error instanceof YamlError) {
      throw new StatusError(badRequest(`error converting YAML to JSON: ${error.message}`), { cause: error });
    }
    if (!(error instanceof JsonSyntaxError)) throw error;
    const message = `couldn't get version/kind; json parse error: ${error.message}`;
    if (expected.plainErrors === true) throw new StatusError(badRequest(message));
    const what = `the object provided is unrecognized (must be of type ${expected.kind})`;
    throw new StatusError(badRequest(`${what}: ${message} (${shown(body)})`));
  }
}

/** Go reads `null` as an object without fields. */
function objectOf(value: JsonValue): JsonObject {
  if (isObject(value)) return withReadableKind(value);
  if (value === null) return {};
  throw new JsonSyntaxError(`json: cannot unmarshal ${jsonTypeName(value)} into Go value of type ${kindStruct}`);
}

function withReadableKind(document: JsonObject): JsonObject {
  for (const field of ["apiVersion", "kind"]) {
    const value = document[field] ?? "";
    if (typeof value === "string") continue;
    throw new JsonSyntaxError(
      `json: cannot unmarshal ${jsonTypeName(value)} into Go struct field .${field} of type string`,
    );
  }
  return document;
}

/** The Go type that Kubernetes first decodes a document into, as its errors print it. */
const kindStruct =
  'struct { APIVersion string "json:\\"apiVersion,omitempty\\""; Kind string "json:\\"kind,omitempty\\"" }';

function readProtobuf(body: Uint8Array): JsonObject {
  try {
    return decodeProtobuf(body, undefined, workLimit(documentValuesMax)).object;
  } catch (error) {
    if (error instanceof ProtobufError) throw new StatusError(badRequest(error.message), { cause: error });
    throw error;
  }
}

function checkKind(document: JsonObject, expected: ExpectedKind): void {
  const other = otherKind(document, expected);
  if (other === undefined) return;
  throw new StatusError(badRequest(expected.plainErrors === true ? other.why : `${other.what}: ${other.why}`));
}

/** Returns the mismatch if the document declares a kind or version other than `expected`. */
export function otherKind(
  document: JsonObject,
  expected: ExpectedKind,
): { readonly what: string; readonly why: string } | undefined {
  const [apiVersion, kind] = [textAt(document, "apiVersion"), textAt(document, "kind")];
  const versionFits = apiVersion === "" || apiVersion === expected.apiVersion || expected.anyVersion === true;
  if (versionFits && (kind === "" || kind === expected.kind)) return undefined;
  const given = { apiVersion: apiVersion || expected.apiVersion, kind: kind || expected.kind };
  const known = expected.plainErrors !== true && typeNameOfKind(given.apiVersion, given.kind) !== undefined;
  const what = `${given.kind} in version ${JSON.stringify(versionOf(given.apiVersion))} cannot be handled as a ${expected.kind}`;
  const group = groupOf(expected.apiVersion);
  const why = known
    ? `converting (${versionOf(given.apiVersion)}.${given.kind}) to (${group}.${expected.kind}): unknown conversion`
    : `no kind ${JSON.stringify(given.kind)} is registered for version ${JSON.stringify(given.apiVersion)} in scheme "pkg/runtime/scheme.go:111"`;
  return { what, why };
}

function cannotHandle({ kind, apiVersion }: ExpectedKind): string {
  return `${kind} in version ${JSON.stringify(versionOf(apiVersion))} cannot be handled as a ${kind}`;
}

function versionOf(apiVersion: string): string {
  return apiVersion.slice(apiVersion.lastIndexOf("/") + 1);
}

/** The first label of the group, as Go packages are named; `core` for the empty group. */
function groupOf(apiVersion: string): string {
  return apiVersion.includes("/") ? ((apiVersion.split("/")[0] ?? "").split(".")[0] ?? "") : "core";
}

/** The excerpt of a body for an error message: text if it starts like JSON, otherwise hexadecimal. */
function shown(body: Uint8Array): string {
  if (body.length === 0) return "<empty>";
  const text =
    body[0] === 0x7b
      ? utf8Text(body.subarray(0, shownCharactersMax))
      : Buffer.from(body.subarray(0, shownCharactersMax)).toString("hex");
  return body.length > shownCharactersMax ? `${text} ...` : text;
}
