// Every file that is generated from the facts of a Kubernetes release. `npm run kubernetes -- record VERSION` writes them.
import { apiSchema } from "./api-schema.ts";
import { apiTypes } from "./api-types.ts";
import { defaultRoles } from "./default-roles.ts";
import { discoveredResources } from "./discovered-resources.ts";
import type { ReleaseFacts } from "./facts.ts";
import { mandatoryFlowControl, suggestedFlowControl } from "./flow-control.ts";
import { sortedEntries } from "./json-lines.ts";
import { podMessages } from "./pod-messages.ts";
import { tableColumns } from "./table-columns.ts";

/** @returns the contents by path in the repository */
export function generatedFiles(facts: ReleaseFacts): Readonly<Record<string, string>> {
  const definitions = apiSchema(facts);
  return {
    "apps/kubelet/src/generated/pod-messages.json": podMessages(definitions),
    "libs/kube/api/src/generated/columns.json": tableColumns(facts),
    "libs/kube/api/src/generated/definitions.json": definitions,
    "libs/kube/api/src/generated/mandatory-flow-control.json": mandatoryFlowControl(facts),
    "libs/kube/api/src/generated/release.json": release(facts),
    "libs/kube/api/src/generated/resources.json": discoveredResources(facts),
    "libs/kube/apimachinery/src/generated/types.generated.ts": apiTypes(facts),
    "libs/control/apiserver/src/generated/roles.json": defaultRoles(facts),
    "libs/control/apiserver/src/generated/suggested-flow-control.json": suggestedFlowControl(facts),
  };
}

/** Only tests read this file. */
function release({ version, featureGates }: ReleaseFacts): string {
  return `${JSON.stringify({ version, featureGates: Object.fromEntries(sortedEntries(featureGates)) }, undefined, 1)}\n`;
}
