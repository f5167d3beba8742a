// The objects that generation starts from: the rows of the validation tables, the recorded creates, and `bases.json`.
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { checkStructure, typeNameOfKind } from "@triarch/api";
import type { JsonObject, JsonValue } from "@triarch/apimachinery";
import { readTables, type Row } from "../../../../libs/kube/api/test/rules.ts";
import { readConversations } from "../../../../test/recorded/conversations.ts";
import { type Edit, edited, isObject, stringAt } from "../documents.ts";

export interface Seed {
  /** It has `apiVersion` and `kind`, and no namespace. */
  readonly object: JsonObject;
  /** Whether Kubernetes accepted the write when the seed was written down. */
  readonly isValid: boolean;
  /** Absent if the write is a create. */
  readonly update?: Update;
}

export interface Update {
  /** Empty for the object itself. */
  readonly subresource: string;
  readonly edits: readonly Edit[];
}

const rulesFolder = join(import.meta.dirname, "../../../../libs/kube/api/test/rules");

export function readSeeds(): readonly Seed[] {
  const files = globSync(join(rulesFolder, "*.txt")).sort();
  const rows = files.flatMap(readTables).flatMap(({ base, rows }) => rows.map((row) => seedOfRow(base, row)));
  const recorded = readConversations()
    .filter(({ request, response }) => request.method === "POST" && response.status === 201)
    .map(({ request }) => request.body)
    .filter(isObject)
    .filter(isWellFormed);
  const valid = [...readBases(), ...recorded].map((object) => ({ object, isValid: true }));
  const unplaced = ["namespace", "resourceVersion"].map((field) => ({ path: ["metadata", field] }));
  return [...valid, ...rows].map((seed) => ({ ...seed, object: edited(seed.object, unplaced) }));
}

/** Valid objects of the kinds that have no table, and objects that are safe to store for the kinds that act. */
export function readBases(): readonly JsonObject[] {
  return JSON.parse(readFileSync(join(import.meta.dirname, "bases.json"), "utf8")) as JsonObject[];
}

function isWellFormed(object: JsonObject): boolean {
  const typeName = typeNameOfKind(stringAt(object, "apiVersion"), stringAt(object, "kind"));
  return typeName !== undefined && checkStructure(typeName, object).length === 0;
}

function seedOfRow(base: JsonObject, { verb, before, after, wanted }: Row): Seed {
  const isValid = verb !== "stored" && wanted.every((line) => line.startsWith("Warning: "));
  if (verb === "create") return { object: edited(base, editsOf(after)), isValid };
  const update = { subresource: verb === "status" ? "status" : "", edits: editsOf(after) };
  return { object: edited(base, editsOf(before)), isValid, update };
}

function editsOf(changes: Readonly<Record<string, JsonValue>>): readonly Edit[] {
  return Object.entries(changes).map(([text, value]) => {
    const path = text.split(".").map((key) => (/^\d+$/.test(key) ? Number(key) : key));
    return value === null ? { path } : { path, value };
  });
}
