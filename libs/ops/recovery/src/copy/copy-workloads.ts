// Keeps the workloads of a copy from starting, and from using the original's tokens once they do. Pure.
import { heldNamespaceLabel, objectAt, textAt, type JsonObject } from "@triarch/apimachinery";
import { unscheduledPod } from "@triarch/migration";
import type { EditableRows, RowEditor } from "../rows/row-edits.ts";

const prefixes = { namespaces: "/registry/namespaces/", pods: "/registry/pods/", secrets: "/registry/secrets/" };

export const workloadEditors: readonly RowEditor[] = [
  { prefixes: [prefixes.namespaces], edit: holdNamespaces },
  { prefixes: [prefixes.pods], edit: unbindPods },
  { prefixes: [prefixes.secrets], edit: dropTokens },
];

export const heldNotice = [
  "Every namespace is held, so no pod starts. Its pods would have the original's Secrets and NFS shares. To start those of one, run:",
  `  kubectl label namespace NAME ${heldNamespaceLabel}-`,
];

function holdNamespaces(rows: EditableRows): string[] {
  for (const [key, namespace] of rows.objects(prefixes.namespaces)) {
    const metadata = objectAt(namespace, "metadata") ?? {};
    const labels = { ...objectAt(metadata, "labels"), [heldNamespaceLabel]: "true" };
    rows.putObject(key, { ...namespace, metadata: { ...metadata, labels } });
  }
  return [];
}

/** A node of the copy may have the name of one of the original's, and would start its pods in a held namespace too. */
function unbindPods(rows: EditableRows): string[] {
  for (const [key, pod] of rows.objects(prefixes.pods)) {
    const unscheduled = isMirror(pod) ? undefined : unscheduledPod(pod);
    if (unscheduled !== undefined) rows.putObject(key, unscheduled);
  }
  return [];
}

/** It only shows a static pod, and starts nothing. */
function isMirror(pod: JsonObject): boolean {
  return objectAt(objectAt(pod, "metadata") ?? {}, "annotations")?.["kubernetes.io/config.mirror"] !== undefined;
}

/** Only the original accepts them. The token controller fills in the copy's own, except in an immutable Secret. */
function dropTokens(rows: EditableRows): string[] {
  for (const [key, secret] of rows.objects(prefixes.secrets)) {
    if (textAt(secret, "type") !== "kubernetes.io/service-account-token" || secret["immutable"] === true) continue;
    rows.putObject(key, { ...secret, data: { ...objectAt(secret, "data"), token: undefined } });
  }
  return [];
}
