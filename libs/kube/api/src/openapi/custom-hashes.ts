// The hash of a custom group's v3 document comes from what the document is built of. The index therefore builds none of
// them, which would cost more time and memory than all built-in ones.
import { exactJson, objectAt } from "@triarch/apimachinery";
import type { Stages } from "../stages.ts";
import { contentHash } from "../schema/content-hash.ts";
import type { ResourceInfo } from "../schema/resource-info.ts";
import { hashInStages } from "./entries.ts";

const sourceHashes = new WeakMap<ResourceInfo, string>();

/** @param builder identifies the code that builds the document */
export function* customDocumentHash(builder: string, served: readonly ResourceInfo[]): Stages<string> {
  let hashes = builder;
  for (const info of served) {
    const hash = sourceHashes.get(info) ?? (yield* hashInStages(sourceOf(info)));
    sourceHashes.set(info, hash);
    hashes += hash;
  }
  return contentHash(hashes).toHex().toUpperCase();
}

/** Not the generation, which can repeat with another spec after a restore. */
function sourceOf({ custom, version, resource, kind, listKind, verbs }: ResourceInfo): string {
  return [
    version,
    resource,
    kind,
    listKind,
    ...verbs,
    exactJson(objectAt(custom?.definition ?? {}, "spec") ?? {}),
  ].join(" ");
}
