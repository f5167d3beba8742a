// Compares the columns that `kubectl get` prints for each resource.
import { type Both, onBoth, read, type Send } from "../client.ts";
import { type Difference, single } from "../difference.ts";
import { listAt, shown, stringAt, valueAt } from "../documents.ts";
import { type Resource, resourceId, versionPath } from "./discovery.ts";

const table = "application/json;as=Table;v=v1;g=meta.k8s.io";
/** To list these, kube-apiserver connects to the ports of a scheduler and a controller manager. */
const probingKind = "ComponentStatus";

export async function compareColumns(servers: Both<Send>, resources: readonly Resource[]): Promise<Difference[]> {
  const differences: Difference[] = [];
  for (const resource of resources.filter(({ verbs, kind }) => verbs.includes("list") && kind !== probingKind)) {
    const { kubernetes, triarch } = await onBoth((side) => readColumns(servers[side], resource));
    if (kubernetes === triarch) continue;
    differences.push(single("columns", resource.kind, `${resourceId(resource)}: ${kubernetes} -> ${triarch}`));
  }
  return differences;
}

async function readColumns(send: Send, { apiVersion, name }: Resource): Promise<string> {
  const columns = listAt(await read(send, `${versionPath(apiVersion)}/${name}?limit=1`, table), "columnDefinitions");
  const texts = columns.map((column) => {
    const traits = [stringAt(column, "type"), stringAt(column, "format"), shown(valueAt(column, ["priority"]))];
    return `${stringAt(column, "name")} (${traits.filter(Boolean).join(" ")})`;
  });
  return texts.join(", ");
}
