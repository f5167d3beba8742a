// The default flow schemas and priority levels: those of Kubernetes, and one schema of triarch's own. Their annotation
// allows the server to update them.
import { fixedFlowSchemas, fixedPriorityLevels } from "@triarch/api";
import { deepCopy, type FlowSchema, type JsonObject, type MutableObject, typed } from "@triarch/apimachinery";
import { clusterControllers } from "@triarch/auth";
import suggested from "../generated/suggested-flow-control.json" with { type: "json" };

export const flowControlManager = "api-priority-and-fairness-config-producer-v1";

const annotations = { "apf.kubernetes.io/autoupdate-spec": "true" };

/** Specs by name. */
type Specs = Readonly<Record<string, JsonObject>>;

export function priorityLevels(): readonly MutableObject[] {
  return objectsOf(fixedPriorityLevels, suggested.priorityLevels);
}

/** In matching order. */
export function flowSchemas(): readonly MutableObject[] {
  const precedence = (schema: JsonObject): number => typed<FlowSchema>(schema).spec?.matchingPrecedence ?? 0;
  const schemas = objectsOf(fixedFlowSchemas, { ...suggested.flowSchemas, "triarch-controllers": controllersSchema() });
  return schemas.sort((left, right) => precedence(left) - precedence(right));
}

/** These controllers heal and rotate, which a tenant's load must not hold up. */
function controllersSchema(): JsonObject {
  return {
    priorityLevelConfiguration: { name: "exempt" },
    matchingPrecedence: 3,
    rules: [
      {
        subjects: Object.values(clusterControllers).map((name) => ({ kind: "User", user: { name } })),
        resourceRules: [{ verbs: ["*"], apiGroups: ["*"], resources: ["*"], clusterScope: true, namespaces: ["*"] }],
        nonResourceRules: [{ verbs: ["*"], nonResourceURLs: ["*"] }],
      },
    ],
  };
}

/** Returns deep copies, because a create mutates its object. */
function objectsOf(fixed: typeof fixedFlowSchemas, others: Specs): MutableObject[] {
  const specs = { exempt: fixed.exempt, ...others, "catch-all": fixed["catch-all"] };
  return Object.entries(specs).map(([name, spec]) => deepCopy({ metadata: { name, annotations }, spec }));
}
