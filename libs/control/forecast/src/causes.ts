// Why a workload suffers, and the change that would improve it.

const turnOnFailover = "run `triarch config set node-failover 10s`";
const rehearse = "rehearse it with `triarch drill run machine-loss`";
const texts = {
  oneReplica: [
    "it has one ready replica, and loses what that keeps in memory or outside a volume",
    "if it keeps no state, run a second replica on another node",
  ],
  oneInstance: [
    "it is one stateful instance",
    "use the application's own replication, with a volume for each member; do not just scale it, since two writers can corrupt a volume",
  ],
  recovery: [
    "it finds its volume as after a power cut, and a stale lock, a torn write or a long replay can keep it down",
    `make sure that it starts after a crash without help, and ${rehearse}`,
  ],
  race: [
    "it depends on which successor the scheduler gets first",
    "give it a higher priority than the pods that move with it",
  ],
  sharedClaim: [
    "its replicas share a claim that allows one node",
    "give each a volume of its own, and only then spread them",
  ],
  notReady: ["none of its pods is ready now", "see `kubectl describe pod`"],
  colocated: [
    "all of its ready replicas are affected, with what they keep in memory or outside a volume",
    "spread them with topologySpreadConstraints or pod anti-affinity",
  ],
  localData: ["its data is on the machine", "use replicated storage, or a database that replicates itself"],
  awaitsPromotion: [
    "its data is on the machine, and its standby waits for the operator",
    "after the loss, run `triarch volume promote`; with node failover, `triarch.dev/promote-within` on its claims lets that happen by itself",
  ],
  promotion: [
    "it restarts from a standby, without its last writes",
    "shorten `triarch.dev/standby`, or use a database that replicates itself",
  ],
  noQuorum: [
    "the servers have no quorum, so no pod is replaced",
    "run three servers, in three zones; only backups survive the loss of all",
  ],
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
  awaitsPod: [
    "its Job waits for the pod to fail",
    "if it may run twice at once, set podReplacementPolicy: TerminatingOrFailed",
  ],
  jobFails: ["the lost pod exhausts its Job's backoffLimit", "add a podFailurePolicy that ignores DisruptionTarget"],
  evictionsStop: ["evictions stop when most of a zone is down", "spread the nodes over zones"],
  pinned: ["it is tied to the node", "let it run on other nodes too"],
  noCapacity: ["no other node has the capacity", "add a node, or lower its requests"],
  noDevice: ["no other node has a free device for its claims", "add a node with such a device, or keep one free"],
  deviceSearch: [
    "the search for its devices is too long to repeat here",
    "simplify its claims' requests, selectors or constraints",
  ],
  constraints: [
    "affinity, a taint or a volume excludes the other nodes",
    "add a node that meets the constraint, or use a volume that more nodes reach",
  ],
  preempted: ["a displaced pod of a higher priority preempts it", "add a node, or raise its priority"],
  webhook: [
    "new pods need a webhook whose backends are lost too",
    "run the webhook on two nodes, and exempt its own namespace from it",
  ],
  quota: ["a quota rejects its successor", "leave room in the quota for the pods of one node"],
  members: ["most members remain, and the application decides whether they take over a primary or a shard", rehearse],
  majority: [
    "it loses its majority, which stops an application that needs a quorum",
    "run an odd number of members, so that no node or zone has half of them",
  ],
  coldStart: ["all members restart together, and the application decides whether they recover", rehearse],
  staleAddress: [
    "a Service keeps sending clients to the lost pod, and then to its unready successor",
    "give clients a Service without publishNotReadyAddresses",
  ],
  dependency: [
    "it names a Service whose workload is affected",
    "improve that workload's outcome, and let clients reconnect",
  ],
  needsApi: [
    "it has a role in the API, and may stop without it, as a leader that keeps its lock there does",
    "run three servers, and see whether the application can outlast the API",
  ],
  leavesData: [
    "its pod is evicted, and a successor may then start on another node without the data",
    "move the data into a claim of the default class, or select the node by kubernetes.io/hostname",
  ],
  primary: ["a Service selects only its lost pods, and the application decides whether another takes over", rehearse],
  ordered: [
    "its StatefulSet first waits for a pod that is not ready",
    "create the StatefulSet again with podManagementPolicy: Parallel; `--cascade=orphan` keeps its pods",
  ],
  newTemplate: ["its successor would run a changed template", "finish or undo the rollout"],
  emptyDir: ["its successor starts with an empty emptyDir", "keep what must survive in a claim"],
  fileServer: ["the server of its volume is lost", "use replicated storage, or a file server outside the cluster"],
  noDriver: ["its next node lacks the CSI driver", "run the driver on every node that the pod may use"],
  operator: ["another program decides what happens", rehearse],
  setting: ["a setting changes scheduling or evictions", rehearse],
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
