// Encodes a generated object as protobuf with triarch's encoder, which knows only triarch's fields.
import { checkStructure, encodeProtobuf, typeNameOfKind } from "@triarch/api";
import type { JsonObject } from "@triarch/apimachinery";
import { fieldOf } from "./causes.ts";

export type Encoding = "json" | "protobuf";

/** Returns the body, or what it cannot express. The encoder would silently leave out a field that it lacks. */
export function protobufBody(
  { apiVersion, kind }: { readonly apiVersion: string; readonly kind: string },
  object: JsonObject,
): Uint8Array | readonly string[] {
  const typeName = typeNameOfKind(apiVersion, kind);
  if (typeName === undefined) return [`the kind ${kind}`];
  const obstacles = checkStructure(typeName, object).map((finding) =>
    finding.kind === "unknownField" && !finding.path.endsWith("noSuchField") ? fieldOf(finding.path) : malformed,
  );
  if (obstacles.length > 0) return obstacles;
  try {
    return encodeProtobuf(apiVersion, kind, object);
  } catch {
    return [malformed];
  }
}

const malformed = "values that fit no field of the schema";
