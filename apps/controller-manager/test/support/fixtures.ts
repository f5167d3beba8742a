// Reads the lists of objects in ../fixtures.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { parse } from "yaml";
import { findKind } from "@triarch/api";
import { assertDefined } from "@triarch/base";
import type { KubeObject, ObjectKey, ResourceRef } from "@triarch/client";

export const namespace = "shop";

export function readFixture(file: string): readonly { ref: ResourceRef; key: ObjectKey; object: KubeObject }[] {
  const objects = parse(readFileSync(join(import.meta.dirname, "../fixtures", file), "utf8")) as KubeObject[];
  return objects.map((object) => {
    const ref = assertDefined(findKind(object.apiVersion ?? "", object.kind ?? ""), "the kind is served");
    const key = { name: object.metadata?.name ?? "", ...(ref.namespaced && { namespace }) };
    return { ref, key, object: { ...object, metadata: { ...object.metadata, ...key } } };
  });
}
