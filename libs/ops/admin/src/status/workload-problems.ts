// The workloads that have no ready pod because of a machine, a volume or an operation of triarch.
import type { Pod } from "@triarch/apimachinery";
import { resourceRefs, type KubeClient, type KubeObject, type ResourceRef } from "@triarch/client";
import { ifExists } from "@triarch/cluster-api";
import { idText, workloadOf } from "@triarch/forecast";
import type { StatusProblem } from "../cluster/problem.ts";
import { readEach } from "./partial-reads.ts";
import { namesText } from "./volume-coverage.ts";
import { causeOf, type Cause, type Obstacles } from "./workload-causes.ts";

type Reader = Pick<KubeClient, "list" | "get">;
type WorkloadId = ReturnType<typeof workloadOf>;

const workloadLimits = { podsPerListMax: 500, lostNodesMax: 10, workloadsMax: 100 };
/** The kinds whose status counts ready pods. A pod of any other controller stands for itself. */
const ownerRefs: ReadonlyMap<string, ResourceRef> = new Map([
  ["Deployment", resourceRefs.deployments],
  ["StatefulSet", resourceRefs.statefulSets],
  ["ReplicaSet", resourceRefs.replicaSets],
  ["ReplicationController", resourceRefs.replicationControllers],
]);
/** A DaemonSet's pod serves only its own machine, and a Job serves nothing. */
const ignoredKinds = ["DaemonSet", "Job"];

/** It reads nothing while there is no obstacle. */
export async function readWorkloadProblems(
  client: Reader,
  obstacles: Obstacles,
): Promise<{ readonly problems: readonly StatusProblem[]; readonly isComplete: boolean }> {
  if (obstacles.machines.size + obstacles.claims.size === 0) return { problems: [], isComplete: true };
  const lost = [...obstacles.machines].filter(([, state]) => state === "notReady").map(([name]) => name);
  const selectors = [
    "status.phase=Pending",
    ...lost.slice(0, workloadLimits.lostNodesMax).map((name) => `spec.nodeName=${name},status.phase=Running`),
  ];
  const lists = await readEach(selectors, (fieldSelector) =>
    client.list<Pod>(resourceRefs.pods, { fieldSelector, limit: workloadLimits.podsPerListMax }),
  );
  const affected = affectedWorkloads(
    lists.flatMap(({ items }) => items),
    obstacles,
  );
  const checked = affected.slice(0, workloadLimits.workloadsMax);
  const areDown = await readEach(checked, ({ id }) => isDown(client, id));
  const down = checked.filter((_, index) => areDown[index]);
  const problems = [...Map.groupBy(down, ({ cause }) => cause.text).values()].flatMap((group): StatusProblem[] =>
    group.slice(0, 1).map(({ cause: { subject, text, remedy } }) => {
      const names = namesText(group.map(({ id }) => idText(id)));
      const message = `${names} ${group.length === 1 ? "is" : "are each"} down, because ${text}`;
      return { code: "workloadDown", subject, message, remedy };
    }),
  );
  const isCut = lists.some(({ metadata }) => metadata.continue) || lost.length > workloadLimits.lostNodesMax;
  return { problems, isComplete: !isCut && checked.length === affected.length };
}

/** Each workload once, with the cause of its first affected pod. */
function affectedWorkloads(pods: readonly Pod[], obstacles: Obstacles): readonly { id: WorkloadId; cause: Cause }[] {
  const found = new Map<string, { id: WorkloadId; cause: Cause }>();
  for (const pod of pods) {
    const [owner, cause] = [workloadOf(pod), causeOf(pod, obstacles)];
    if (cause === undefined || ignoredKinds.includes(owner.kind)) continue;
    const isCounted = ownerRefs.has(owner.kind);
    // An operator may have replaced it, and a static pod is its machine's own.
    const isGone = pod.metadata?.deletionTimestamp !== undefined;
    const isStatic = pod.metadata?.ownerReferences?.some(({ kind }) => kind === "Node") === true;
    if (!isCounted && (isGone || isStatic)) continue;
    const id = isCounted ? owner : { ...owner, kind: "Pod", name: pod.metadata?.name ?? "" };
    if (!found.has(idText(id))) found.set(idText(id), { id, cause });
  }
  return [...found.values()];
}

interface Owner extends KubeObject {
  readonly spec?: { readonly replicas?: number };
  readonly status?: { readonly readyReplicas?: number };
}

async function isDown(client: Reader, { kind, namespace, name }: WorkloadId): Promise<boolean> {
  const ref = ownerRefs.get(kind);
  if (ref === undefined) return true;
  // A tenant may write anything into an owner reference.
  if (!/^[a-z0-9][a-z0-9.-]{0,252}$/.test(name)) return false;
  const owner = await ifExists(client.get<Owner>(ref, { namespace, name }));
  return owner !== undefined && owner.spec?.replicas !== 0 && (owner.status?.readyReplicas ?? 0) === 0;
}
