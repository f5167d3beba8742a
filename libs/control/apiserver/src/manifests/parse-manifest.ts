// Reads the objects of one manifest file: YAML documents or JSON, with Lists expanded, as kubectl does.
import { hash } from "node:crypto";
import { parseJson } from "@triarch/api";
import { exactJson, isList, isObject, type JsonObject, type JsonValue, objectAt, textAt } from "@triarch/apimachinery";
import { pastingProblem } from "@triarch/config-file";
import type { Platform } from "@triarch/platform";
import { readYamlBody } from "../codec/yaml-thread.ts";
import { yieldToOthers } from "../request/pause.ts";

/** An object as a file names it. The namespace may be empty, or meaningless for its kind. */
export interface ObjectReference {
  readonly apiVersion: string;
  readonly kind: string;
  readonly namespace: string;
  readonly name: string;
  /** A digest of the object's content. */
  readonly digest: string;
}

export interface ManifestObject extends ObjectReference {
  /** JSON. */
  readonly body: Uint8Array;
  /** Which existing object of its name it may change: a definition whose schema a manifest set, or one with this label. Default: any. */
  readonly replaces?: "ownDefinition" | { readonly key: string; readonly value: string };
}

export const manifestsUser = { name: "system:triarch:manifests", uid: "", groups: ["system:masters"] };

const objectsPerFileMax = 2_000;
/** `kubectl get -o yaml` prints these; as preconditions they would make every later apply fail. */
const serverFields: ReadonlySet<string> = new Set([
  "uid",
  "resourceVersion",
  "creationTimestamp",
  "generation",
  "managedFields",
]);

/**
 * @param text with line feeds as line endings
 * @returns undefined if it has only comments; an empty List yields an empty array
 * @throws Error that names the document and the remedy
 */
export async function parseManifest(
  platform: Platform,
  text: string,
  signal: AbortSignal,
): Promise<readonly ManifestObject[] | undefined> {
  const objects: ManifestObject[] = [];
  let hasContent = false;
  for (const { source, line } of splitDocuments(text)) {
    await yieldToOthers(platform);
    try {
      const document = await parseDocument(platform, source, signal);
      if (document === null) continue;
      hasContent = true;
      for (const object of itemsOf(document)) {
        if (objects.push(manifestObject(object)) > objectsPerFileMax) {
          throw new Error(`the file has more than ${objectsPerFileMax} objects; split it`);
        }
      }
    } catch (error) {
      const message = (error as Error).message.replaceAll(/\s*\n\s*/g, " ");
      const likelyCause = pastingProblem("\n".repeat(line - 1) + source);
      throw new Error(`document at line ${line}: ${message}${likelyCause === undefined ? "" : `; ${likelyCause}`}`, {
        cause: error,
      });
    }
  }
  return hasContent ? objects : undefined;
}

/** YAML forbids a marker at the start of a line even inside a scalar, so this needs no parser. */
function* splitDocuments(text: string): Generator<{ readonly source: string; readonly line: number }> {
  let line = 1;
  for (const source of text.split(/^(?:---|\.\.\.)(?=\s|$)/m)) {
    yield { source: source.replaceAll(/^%YAML .*$/gm, ""), line };
    line += source.split("\n").length - 1;
  }
}

async function parseDocument(platform: Platform, source: string, signal: AbortSignal): Promise<JsonValue> {
  const json = parseIfJson(source);
  if (json !== undefined) return json;
  const { value, duplicates } = await readYamlBody(platform, {
    body: Buffer.from(source),
    user: manifestsUser,
    signal: () => signal,
  });
  if (duplicates !== undefined) throw new Error(`${duplicates}; is a --- between two objects missing?`);
  return value;
}

/** YAML's flow style also begins with a brace. */
function parseIfJson(source: string): JsonValue | undefined {
  if (!source.trimStart().startsWith("{")) return undefined;
  try {
    return parseJson(source, { findDuplicates: false }).value;
  } catch {
    return undefined;
  }
}

function itemsOf(document: JsonValue): readonly JsonObject[] {
  if (!isObject(document)) throw new Error("expected an object with apiVersion and kind; put several into a List");
  const { items, apiVersion } = document;
  const kind = textAt(document, "kind");
  if (kind === "List" && !isList(items)) throw new Error("a List needs items; write `items: []` for an empty one");
  if (!kind.endsWith("List") || !isList(items)) return [document];
  // The items of a typed list, such as a ConfigMapList, may omit their type.
  const type = kind === "List" ? {} : { apiVersion, kind: kind.slice(0, -"List".length) };
  return items.flatMap((item) => itemsOf(isObject(item) ? { ...type, ...item } : item));
}

export function manifestObject(object: JsonObject): ManifestObject {
  const given = objectAt(object, "metadata") ?? {};
  const required = {
    apiVersion: textAt(object, "apiVersion"),
    kind: textAt(object, "kind"),
    "metadata.name": textAt(given, "name"),
  };
  for (const [field, value] of Object.entries(required)) {
    if (value === "") throw new Error(`${field} is missing, or is not a string`);
  }
  if (typeof (given["namespace"] ?? "") !== "string")
    throw new Error("metadata.namespace must be a string; put it in quotes");
  const metadata = Object.fromEntries(Object.entries(given).filter(([field]) => !serverFields.has(field)));
  const body = Buffer.from(exactJson({ ...object, metadata }));
  const { apiVersion, kind, "metadata.name": name } = required;
  return {
    apiVersion,
    kind,
    namespace: textAt(given, "namespace"),
    name,
    digest: hash("sha256", body).slice(0, 16),
    body,
  };
}
