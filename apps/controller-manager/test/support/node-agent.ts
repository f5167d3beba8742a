// Plays scheduler and kubelets: binds pods, makes them run and be ready, ends them, removes those that are deleted.
//
//   annotation sim/ready: "false", or image bad:1   never ready
//   annotation sim/exit: CODE                       ended; "1,0" is by attempt, sim/exit-INDEX by completion index
//   annotation sim/hold: "true"                     stays while it is being deleted
import type { Node, Pod, PodCondition } from "@triarch/apimachinery";
import {
  ApiError,
  createWorkQueue,
  type KubeClient,
  namespaceIndex,
  objectKey,
  resourceRefs,
  runWorkers,
  splitKey,
} from "@triarch/client";
import { systemClock, type Clock } from "@triarch/base";
import { systemPlatform as platform } from "@triarch/platform";
import { controllerOf, hasEnded, targetNodeOf, uidOf } from "@triarch/reconcile";
import type { FakeClock } from "@triarch/test-support";
import { nodeIndex, nowOf, type SharedInformers } from "../../src/controller.ts";

/** On virtual time, a pod takes longer to start than a scenario takes to send its next request. */
const startupMs = 300;

export function runNodeAgent(
  client: KubeClient,
  informers: SharedInformers,
  {
    nodes,
    silent,
    time,
  }: {
    readonly time: FakeClock | undefined;
    readonly nodes: readonly string[];
    readonly silent: ReadonlySet<string>;
  },
): (signal: AbortSignal) => Promise<void> {
  const clock = time ?? systemClock;
  const pods = informers.get<Pod>(resourceRefs.pods);
  const registered = informers.get<Node>(resourceRefs.nodes);
  /** The uids of the pods that each owner has had for each index. */
  const attempts = new Map<string, Set<string>>();
  const queue = createWorkQueue({ ...(time && { clock: time, timers: time }), platform });
  /** By uid: a pod keeps its place and its address. */
  const places = new Map<string, { readonly node: string; readonly ip: string }>();

  function placeOf(pod: Pod): { readonly node: string; readonly ip: string } {
    const uid = pod.metadata?.uid ?? "";
    const known = places.get(uid);
    if (known !== undefined) return known;
    const neighbours = pods.lister.byIndex(namespaceIndex, pod.metadata?.namespace ?? "");
    const count = (node: string): number =>
      neighbours.filter((pod) => (places.get(pod.metadata?.uid ?? "")?.node ?? pod.spec?.nodeName) === node).length;
    const untainted = nodes.filter((name) => !registered.lister.get(name)?.spec?.taints?.length);
    // As in the recordings, a name that ends in a number selects the node, and other fixed names get the first.
    const ordinal = Number(/-(\d{1,4})$/.exec(objectKey(pod))?.[1] ?? (pod.metadata?.generateName ? NaN : 0));
    const node =
      targetNodeOf(pod) ||
      untainted[ordinal % untainted.length] ||
      untainted.sort((left, right) => count(left) - count(right))[0];
    if (node === undefined) throw new Error("no node is schedulable");
    const number = places.size + 1;
    const place = { node, ip: `10.200.${Math.floor(number / 250)}.${(number % 250) + 1}` };
    places.set(uid, place);
    return place;
  }

  function exitCodeOf(pod: Pod): string | undefined {
    const annotations = pod.metadata?.annotations ?? {};
    const index = annotations["batch.kubernetes.io/job-completion-index"];
    const codes = (annotations[`sim/exit-${index}`] ?? annotations["sim/exit"] ?? "").split(",");
    const key = `${controllerOf(pod)?.uid}/${index}`;
    const uids = (attempts.get(key) ?? new Set<string>()).add(uidOf(pod));
    attempts.set(key, uids);
    return (codes[[...uids].indexOf(uidOf(pod))] ?? codes.at(-1)) || undefined;
  }

  async function reconcile(key: string): Promise<void> {
    const pod = pods.lister.get(key);
    if (pod === undefined || silent.has(pod.spec?.nodeName ?? "")) return;
    const annotations = pod.metadata?.annotations ?? {};
    const uid = pod.metadata?.uid ?? "";
    if (pod.metadata?.deletionTimestamp !== undefined) {
      if (annotations["sim/hold"] === "true") return;
      // Like a kubelet, reports the terminal phase that the holder of a finalizer waits for.
      if (pod.metadata.finalizers !== undefined && !hasEnded(pod)) {
        await client.patch(
          resourceRefs.pods,
          splitKey(key),
          { metadata: { uid }, status: statusOf(clock, pod, placeOf(pod).ip, "137") },
          { type: "strategic", subresource: "status" },
        );
      }
      await client.delete(resourceRefs.pods, splitKey(key), { gracePeriodSeconds: 0, preconditions: { uid } });
      return;
    }
    const { node, ip } = placeOf(pod);
    if ((pod.spec?.nodeName ?? "") === "") {
      const target = { apiVersion: "v1", kind: "Node", name: node };
      const binding = { apiVersion: "v1", kind: "Binding", metadata: { name: pod.metadata?.name ?? "" }, target };
      await client.createSubresource(resourceRefs.pods, splitKey(key), "binding", binding);
      return;
    }
    if (hasEnded(pod)) return;
    const wanted = statusOf(clock, pod, ip, exitCodeOf(pod));
    const present = pod.status?.conditions ?? [];
    const right =
      pod.status?.phase === wanted.phase &&
      pod.status.podIP === ip &&
      wanted.conditions.every((want) =>
        present.some((condition) => condition.type === want.type && condition.status === want.status),
      );
    if (right) return;
    await client.patch(
      resourceRefs.pods,
      splitKey(key),
      { metadata: { uid }, status: wanted },
      { type: "strategic", subresource: "status" },
    );
  }

  pods.onChange(({ type, object }) => {
    if (type === "added" && time !== undefined) queue.addAfter(objectKey(object), startupMs);
    else queue.add(objectKey(object));
  });
  registered.onChange(({ object }) => {
    for (const pod of pods.lister.byIndex(nodeIndex, objectKey(object))) queue.add(objectKey(pod));
  });
  return async (signal) => {
    signal.addEventListener("abort", () => queue.shutDown(), { once: true });
    await runWorkers(queue, {
      concurrency: 4,
      handler: async (key) => {
        try {
          await reconcile(key);
        } catch (error) {
          if (!(error instanceof ApiError) || error.code !== 404) throw error;
        }
      },
      onError: () => undefined,
    });
  };
}

function statusOf(clock: Clock, pod: Pod, podIP: string, exit: string | undefined) {
  const annotations = pod.metadata?.annotations ?? {};
  const isBad = (pod.spec?.containers ?? []).some((container) => container.image === "bad:1");
  const names = (pod.spec?.containers ?? []).map((container) => container.name).join(" ");
  const unready = { reason: "ContainersNotReady", message: `containers with unready status: [${names}]` };
  const ended = exit === "0" ? "PodCompleted" : "PodFailed";
  const trouble =
    exit !== undefined
      ? { reason: ended, message: ended }
      : isBad || annotations["sim/ready"] === "false"
        ? unready
        : undefined;
  const condition = (type: string, why: typeof trouble): PodCondition => {
    const status = why === undefined ? "True" : "False";
    const known = pod.status?.conditions?.find((condition) => condition.type === type);
    const now = nowOf(clock).text;
    const lastTransitionTime = known?.status === status ? (known.lastTransitionTime ?? now) : now;
    return { type, status, lastTransitionTime, reason: "", message: "", ...why };
  };
  return {
    phase: exit !== undefined ? (exit === "0" ? "Succeeded" : "Failed") : isBad ? "Pending" : "Running",
    podIP,
    containerStatuses:
      exit &&
      pod.spec?.containers.map(({ name, image }) => ({
        name,
        image,
        state: { terminated: { exitCode: Number(exit) } },
      })),
    conditions: [
      condition("Initialized", undefined),
      condition("PodReadyToStartContainers", undefined),
      condition("Ready", trouble),
      condition("ContainersReady", trouble),
    ],
  };
}
