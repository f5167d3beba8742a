// The objects of a snapshot, as the restore decodes them.
import {
  checkedNamespace,
  type Finding,
  isChecked,
  type SourceObject,
  sourceObject,
  type Unseen,
} from "@triarch/migration";
import type { Abortable, WithPlatform } from "@triarch/platform";
import {
  type KeyResource,
  namespaceOfKey,
  type ObjectSourceOptions,
  openObjects,
  qualifiedName,
} from "@triarch/recovery";
import { type SourceCluster, unseen, unseenSecrets } from "./source-cluster.ts";

const unseenRows: Unseen = {
  resource: "alpha and beta kinds and fields",
  cause: "a snapshot is decoded with triarch's own schema",
  unchecked: "what that schema lacks; a check with --kubeconfig finds it",
};

export async function readSnapshot(
  location: string,
  options: ObjectSourceOptions,
  context: WithPlatform & Abortable,
): Promise<SourceCluster> {
  await using snapshot = await openObjects(location, options, context);
  const objects: SourceObject[] = [];
  const findings: Finding[] = [];
  const encrypted = new Map<string, string>();
  for await (const { key, resource, lacksKeys, decode } of snapshot.rows(isWanted)) {
    const object = decode();
    if (typeof object !== "string") objects.push(sourceObject(object));
    else if (lacksKeys) encrypted.set(qualifiedName(resource), object);
    else {
      const [kind, name] = [resource.kind ?? qualifiedName(resource), key.slice(key.lastIndexOf("/") + 1)];
      const reason = `it cannot be read: ${object}; write it again in the old cluster, or restore with --drop-unreadable`;
      findings.push({
        subject: { kind, namespace: namespaceOfKey(key, resource), name },
        verdict: "needsChange",
        reason,
      });
    }
  }
  return {
    objects,
    findings,
    unseen: [unseenSecrets, unseenRows, ...[...encrypted].map(([name, cause]) => unseen(name, cause))],
  };
}

function isWanted(key: string, resource: KeyResource): boolean {
  const namespace = checkedNamespace(resource);
  return isChecked(resource) && (namespace === undefined || namespace === namespaceOfKey(key, resource));
}
