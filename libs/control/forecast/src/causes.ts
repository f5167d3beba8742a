// Why a workload suffers, and the change that would improve it.

const turnOnFailover = "run `triarch config set node-failover 10s`";
const texts = {
  oneReplica: ["it has one ready replica", "run a second replica on another node"],
  notReady: ["none of its pods is ready now", "see `kubectl describe pod`"],
  colocated: [
    "all of its ready replicas are affected",
    "spread them with topologySpreadConstraints or pod anti-affinity",
  ],
  localData: ["its data is on the machine", "use replicated storage, or a database that replicates itself"],
  noQuorum: ["the servers have no quorum, so no pod is replaced", "run three servers, in three zones"],
  selfFenced: [
    "a surviving node stops its pod, because it reaches neither the API nor most nodes",
    "add nodes, so that a majority of them survives",
  ],
  noFailover: ["node failover is off", turnOnFailover],
  noProof: [
    "nothing could prove that its pod has stopped",
    "see `triarch status`; at least half of the nodes must survive",
  ],
  toleration: ["it tolerates an unreachable node", "remove or shorten that toleration"],
  noController: ["no controller replaces it", "run it in a Deployment or a StatefulSet"],
  awaitsPod: ["its Job waits for the pod to fail", "set podReplacementPolicy: TerminatingOrFailed"],
  jobFails: ["the lost pod exhausts its Job's backoffLimit", "add a podFailurePolicy that ignores DisruptionTarget"],
  evictionsStop: ["evictions stop when most of a zone is down", "spread the nodes over zones"],
  pinned: ["it is tied to the node", "let it run on other nodes too"],
  noCapacity: ["no other node has the capacity", "add a node, or lower its requests"],
  constraints: [
    "affinity, a taint or a volume excludes the other nodes",
    "relax that constraint, or add a node that meets it",
  ],
  preempted: ["a displaced pod of a higher priority preempts it", "add a node, or raise its priority"],
  webhook: [
    "new pods need a webhook whose backends are lost too",
    "run the webhook on two nodes, and exempt its own namespace from it",
  ],
  quota: ["a quota rejects its successor", "leave room in the quota for the pods of one node"],
  majority: [
    "it loses its majority, which a replicated database needs",
    "run three replicas or more, and at most one on each node",
  ],
  primary: [
    "a Service selects only its lost pods, and the application decides whether another takes over",
    "rehearse it with `triarch drill run machine-loss`",
  ],
  ordered: [
    "its StatefulSet first waits for a pod that is not ready",
    "fix that pod, or use podManagementPolicy: Parallel",
  ],
  newTemplate: ["its successor would run a changed template", "finish or undo the rollout"],
  emptyDir: ["its successor starts with an empty emptyDir", "keep what must survive in a claim"],
  fileServer: ["the server of its volume is lost", "use replicated storage, or a file server outside the cluster"],
  noDriver: ["its next node lacks the CSI driver", "run the driver on every node that the pod may use"],
  operator: ["another program decides what happens", "rehearse it with `triarch drill run machine-loss`"],
  setting: ["a setting changes scheduling or evictions", "rehearse it with `triarch drill run machine-loss`"],
} as const;

export type CauseCode = keyof typeof texts;

export interface Cause {
  readonly code: CauseCode;
  readonly message: string;
  readonly remedy: string;
}

export function cause(code: CauseCode, detail?: string): Cause {
  const [message, remedy] = texts[code];
  return { code, message: detail === undefined ? message : `${message}: ${detail}`, remedy };
}

export interface Move {
  readonly outcome: "moves";
  /** It grows from the creation of the successor to that one's readiness. */
  readonly afterMs: number;
  readonly causes: readonly Cause[];
  /** Otherwise the pod stays terminating until its node returns. */
  readonly isRemoved: boolean;
}

/** What becomes of one pod that the loss takes away. */
export type Fate = Move | { readonly outcome: "unknown" | "waits" | "unplaceable"; readonly causes: readonly Cause[] };

export function stuck(outcome: Exclude<Fate["outcome"], "moves">, code: CauseCode, detail?: string): Fate {
  return { outcome, causes: [cause(code, detail)] };
}
