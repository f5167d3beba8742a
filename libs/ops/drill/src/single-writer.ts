// The StatefulSet of the drills `machine-loss` and `disk-stall`. A second pod on the same node polls its pod throughout, so
// that it is known afterwards when that one stopped, although nothing else could reach it.
import { isReady, type Pod, type StatefulSet } from "@triarch/apimachinery";
import { utf8Text } from "@triarch/base";
import { resourceRefs } from "@triarch/client";
import { localImage } from "@triarch/machine";
import type { DrillCheck } from "./report.ts";
import type { Drill } from "./scenario.ts";

const labels = { app: "writer" };
const port = 8080;
const checkName = "the StatefulSet's pod never ran twice";
/** Prints its own uptime, and the one at which the writer last responded. */
const observerScript = `seen=0; while :; do
  if timeout 1 wget -q -O /dev/null "http://$0/hostname"; then read seen _ < /proc/uptime; fi
  read now _ < /proc/uptime; echo "$now $seen"; sleep 0.25; done`;

export class SingleWriter {
  readonly #drill: Drill;
  readonly #node: string;
  readonly #isHollow: boolean;
  /** The last time at which the pod had not been replaced. */
  #unreplacedAtMs = 0;
  #uid: string | undefined;
  #containerId: string | undefined;

  constructor(drill: Drill, { node, isHollow }: { readonly node: string; readonly isHollow: boolean }) {
    this.#drill = drill;
    this.#node = node;
    this.#isHollow = isHollow;
  }

  /** @throws Error if its pod does not start on the node */
  async start(): Promise<void> {
    const { client, namespace } = this.#drill;
    const container = { name: "writer", image: localImage, command: ["httpd", "-f", "-p", String(port), "-h", "/etc"] };
    const onNode = { matchFields: [{ key: "metadata.name", operator: "In", values: [this.#node] }] } as const;
    const spec = {
      containers: [container],
      terminationGracePeriodSeconds: 1,
      affinity: {
        nodeAffinity: { preferredDuringSchedulingIgnoredDuringExecution: [{ weight: 100, preference: onNode }] },
      },
      tolerations: [{ key: "triarch.dev/flapping", operator: "Exists" } as const],
    };
    await client.create<StatefulSet>(resourceRefs.statefulSets, {
      metadata: { namespace, name: "writer" },
      spec: { selector: { matchLabels: labels }, template: { metadata: { labels }, spec } },
    });
    const pod = await this.#ready("writer-0");
    if (pod.spec?.nodeName !== this.#node)
      throw new Error(`the StatefulSet's pod did not get to ${this.#node}; no fault was injected`);
    this.#uid = pod.metadata?.uid;
    this.#containerId = containerOf(pod);
    if (!this.#isHollow) await this.#observe(pod.status?.podIP ?? "");
  }

  /** Whether the container that started first still runs. */
  async isUndisturbed(): Promise<boolean> {
    const pod = await this.#get("writer-0");
    if (containerOf(pod) !== this.#containerId || !isReady(pod)) return false;
    if (this.#isHollow) return true;
    // The status may be out of date, so the pod must also respond.
    const sinceMs = Date.now();
    const responds = async () => ((await this.#readObserver())?.lastSeenMs ?? 0) > sinceMs;
    return this.#drill.until("the StatefulSet's pod to respond", responds).catch(() => false);
  }

  async hasMoved(): Promise<boolean> {
    const startedAtMs = Date.now();
    const pod = await this.#get("writer-0");
    if (pod.metadata?.uid === this.#uid) this.#unreplacedAtMs = startedAtMs;
    return pod.metadata?.uid !== this.#uid && isReady(pod);
  }

  /** After the node has returned. @param aliveUntilMs the node had no reason to stop the pod before this time */
  async check(aliveUntilMs: number): Promise<DrillCheck> {
    if (this.#isHollow) return { name: checkName, result: "skipped", detail: "the containers are simulated" };
    const { lastSeenMs } = await this.#drill.until("the observer's log", () => this.#readObserver());
    if (lastSeenMs < aliveUntilMs)
      return { name: checkName, result: "skipped", detail: "the fault also cut the node's pods off from each other" };
    const marginMs = Math.round(this.#unreplacedAtMs - lastSeenMs);
    const detail = `the first pod last responded ${Math.abs(marginMs)} ms ${marginMs > 0 ? "before" : "after"} it was replaced`;
    return { name: checkName, result: marginMs > 0 ? "passed" : "failed", detail };
  }

  async #observe(ip: string): Promise<void> {
    const { client, namespace } = this.#drill;
    const command = ["sh", "-c", observerScript, `${ip.includes(":") ? `[${ip}]` : ip}:${port}`];
    await client.create<Pod>(resourceRefs.pods, {
      metadata: { namespace, name: "observer" },
      spec: {
        nodeName: this.#node,
        tolerations: [{ operator: "Exists" }],
        terminationGracePeriodSeconds: 1,
        containers: [{ name: "observer", image: localImage, command }],
      },
    });
    await this.#drill.until("the observer to reach the StatefulSet's pod", () => this.#readObserver());
  }

  /** Only a difference of the node's uptimes is used, so the clocks need not agree. The result errs on the late side. */
  async #readObserver(): Promise<{ readonly lastSeenMs: number } | undefined> {
    const { client, namespace } = this.#drill;
    const { statusCode, body } = await client.raw({
      method: "GET",
      path: `/api/v1/namespaces/${namespace}/pods/observer/log?tailLines=1`,
    });
    const [now = 0, seen = 0] = utf8Text(body).split(" ").map(Number);
    return statusCode === 200 && seen > 0 ? { lastSeenMs: Date.now() - 1_000 * (now - seen) } : undefined;
  }

  #ready(name: string): Promise<Pod> {
    return this.#drill.until(`the pod ${name} to be ready`, () => this.#get(name).then((pod) => isReady(pod) && pod));
  }

  #get(name: string): Promise<Pod> {
    return this.#drill.client.get<Pod>(resourceRefs.pods, { namespace: this.#drill.namespace, name });
  }
}

function containerOf({ status }: Pod): string | undefined {
  return status?.containerStatuses?.[0]?.containerID;
}
