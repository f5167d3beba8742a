// The default flow schemas and priority levels, with the same names, precedence and shares as in Kubernetes. Their
// annotation allows the server to update them.
import { fixedFlowSchemas, fixedPriorityLevels } from "@triarch/api";
import { deepCopy, type JsonObject, type MutableObject } from "@triarch/apimachinery";
import { clusterControllers } from "@triarch/auth/internal";

export const flowControlManager = "api-priority-and-fairness-config-producer-v1";

const annotations = { "apf.kubernetes.io/autoupdate-spec": "true" };

interface Level {
  readonly shares: number;
  readonly lendablePercent: number;
  readonly queues: readonly [queues: number, handSize: number];
}

const levels: Readonly<Record<string, Level>> = {
  system: { shares: 30, lendablePercent: 33, queues: [64, 6] },
  "node-high": { shares: 40, lendablePercent: 25, queues: [64, 6] },
  "leader-election": { shares: 10, lendablePercent: 0, queues: [16, 4] },
  "workload-high": { shares: 40, lendablePercent: 50, queues: [128, 6] },
  "workload-low": { shares: 100, lendablePercent: 90, queues: [128, 6] },
  "global-default": { shares: 20, lendablePercent: 50, queues: [128, 6] },
};
const queueLengthLimit = 50;

export function priorityLevels(): readonly MutableObject[] {
  const limited = Object.entries(levels).map(
    ([
      name,
      {
        shares,
        lendablePercent,
        queues: [queues, handSize],
      },
    ]) => {
      const limitResponse = { type: "Queue", queuing: { queues, handSize, queueLengthLimit } };
      const spec = { type: "Limited", limited: { nominalConcurrencyShares: shares, lendablePercent, limitResponse } };
      return own(name, spec);
    },
  );
  return [own("exempt", fixedPriorityLevels.exempt), ...limited, own("catch-all", fixedPriorityLevels["catch-all"])];
}

const all = { verbs: ["*"], apiGroups: ["*"], resources: ["*"], clusterScope: true, namespaces: ["*"] };
const everything = {
  resourceRules: [all],
  nonResourceRules: [{ verbs: ["*"], nonResourceURLs: ["*"] }],
};
const leases = { apiGroups: ["coordination.k8s.io"], resources: ["leases"], namespaces: ["*"] };

const group = (name: string): JsonObject => ({ kind: "Group", group: { name } });
const user = (name: string): JsonObject => ({ kind: "User", user: { name } });
const systemAccounts = { kind: "ServiceAccount", serviceAccount: { namespace: "kube-system", name: "*" } };
const allUsers = [group("system:unauthenticated"), group("system:authenticated")];
const controllerManager = user("system:kube-controller-manager");
const scheduler = user("system:kube-scheduler");

interface Schema {
  readonly level: string;
  readonly precedence: number;
  readonly by?: "ByUser" | "ByNamespace";
  readonly subjects: readonly JsonObject[];
  readonly rules?: JsonObject;
}

const schemas: Readonly<Record<string, Schema>> = {
  probes: {
    level: "exempt",
    precedence: 2,
    subjects: allUsers,
    rules: { nonResourceRules: [{ verbs: ["get"], nonResourceURLs: ["/healthz", "/readyz", "/livez"] }] },
  },
  // They heal and rotate, which a tenant's load must not hold up.
  "triarch-controllers": { level: "exempt", precedence: 3, subjects: Object.values(clusterControllers).map(user) },
  "system-leader-election": {
    level: "leader-election",
    precedence: 100,
    by: "ByUser",
    subjects: [controllerManager, scheduler, systemAccounts],
    rules: { resourceRules: [{ verbs: ["get", "create", "update"], ...leases }] },
  },
  "system-node-high": {
    level: "node-high",
    precedence: 400,
    by: "ByUser",
    subjects: [group("system:nodes")],
    rules: {
      resourceRules: [
        { ...all, apiGroups: [""], resources: ["nodes", "nodes/status"] },
        { verbs: ["*"], ...leases },
      ],
    },
  },
  "system-nodes": { level: "system", precedence: 500, by: "ByUser", subjects: [group("system:nodes")] },
  "kube-controller-manager": {
    level: "workload-high",
    precedence: 800,
    by: "ByNamespace",
    subjects: [controllerManager],
  },
  "kube-scheduler": { level: "workload-high", precedence: 800, by: "ByNamespace", subjects: [scheduler] },
  "kube-system-service-accounts": {
    level: "workload-high",
    precedence: 900,
    by: "ByNamespace",
    subjects: [systemAccounts],
  },
  "service-accounts": {
    level: "workload-low",
    precedence: 9000,
    by: "ByUser",
    subjects: [group("system:serviceaccounts")],
  },
  "global-default": { level: "global-default", precedence: 9900, by: "ByUser", subjects: allUsers },
};

export function flowSchemas(): readonly MutableObject[] {
  const suggested = Object.entries(schemas).map(([name, { level, precedence, by, subjects, rules = everything }]) =>
    own(name, {
      priorityLevelConfiguration: { name: level },
      matchingPrecedence: precedence,
      ...(by === undefined ? {} : { distinguisherMethod: { type: by } }),
      rules: [{ subjects, ...rules }],
    }),
  );
  return [own("exempt", fixedFlowSchemas.exempt), ...suggested, own("catch-all", fixedFlowSchemas["catch-all"])];
}

/** Returns a deep copy, because the tables share parts and a create mutates its object. */
function own(name: string, spec: JsonObject): MutableObject {
  return deepCopy({ metadata: { name, annotations }, spec });
}
