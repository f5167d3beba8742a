// The two levels that no server can do without, and the flow schemas that lead there: what administrators may not change.
import type { JsonObject } from "@triarch/apimachinery";

const everything: JsonObject = {
  resourceRules: [{ verbs: ["*"], apiGroups: ["*"], resources: ["*"], clusterScope: true, namespaces: ["*"] }],
  nonResourceRules: [{ verbs: ["*"], nonResourceURLs: ["*"] }],
};

const group = (name: string): JsonObject => ({ kind: "Group", group: { name } });

/** Specs by name, as they are stored: `exempt` comes first of all schemas, `catch-all` last. */
export const fixedFlowSchemas: Readonly<Record<"exempt" | "catch-all", JsonObject>> = {
  exempt: {
    priorityLevelConfiguration: { name: "exempt" },
    matchingPrecedence: 1,
    rules: [{ subjects: [group("system:masters")], ...everything }],
  },
  "catch-all": {
    priorityLevelConfiguration: { name: "catch-all" },
    matchingPrecedence: 10_000,
    distinguisherMethod: { type: "ByUser" },
    rules: [{ subjects: [group("system:unauthenticated"), group("system:authenticated")], ...everything }],
  },
};

/** Specs by name. What `exempt` counts for is everybody's own to say. */
export const fixedPriorityLevels: Readonly<Record<"exempt" | "catch-all", JsonObject>> = {
  exempt: { type: "Exempt", exempt: { nominalConcurrencyShares: 0, lendablePercent: 0 } },
  "catch-all": {
    type: "Limited",
    limited: { nominalConcurrencyShares: 5, lendablePercent: 0, limitResponse: { type: "Reject" } },
  },
};
