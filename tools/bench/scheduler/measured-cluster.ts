// A control plane with nodes, on which Deployments are timed from their creation to their last binding.
import { setTimeout as delay } from "node:timers/promises";
import { seededRng, systemClock } from "@triarch/base";
import {
  createInformer,
  type KubeClient,
  kubeClientFromFile,
  type KubeObject,
  namespaceIndex,
  type ResourceRef,
  resourceRefs,
} from "@triarch/client";
import { systemPlatform as platform } from "@triarch/platform";
import type { ControlPlane, StartControlPlane } from "../controllers/control-planes.ts";
import { progress, short } from "../figures.ts";
import { cpuMs, loadAverage, residentBytes } from "../processes.ts";
import { benchNode, benchTemplate } from "./workloads.ts";

const namespace = "default";
const deadlineMs = 600_000;
/** A control plane counts as idle once its processes together use less than this share of one core. */
const idleCoreShare = 0.25;
const idleSampleMs = 1_000;

export type Figures = Record<string, number>;
type Template = ReturnType<typeof benchTemplate>;

export class MeasuredCluster {
  readonly #pids: ControlPlane["pids"];
  readonly #client: KubeClient;
  readonly #countBound: () => number;

  private constructor(pids: ControlPlane["pids"], client: KubeClient, countBound: () => number) {
    this.#pids = pids;
    this.#client = client;
    this.#countBound = countBound;
  }

  /** @returns undefined if the control plane is not installed */
  static async start(
    start: StartControlPlane,
    nodes: number,
    resources: AsyncDisposableStack,
  ): Promise<MeasuredCluster | undefined> {
    const plane = await start(resources, { withScheduler: true });
    if (plane === undefined) return undefined;
    const common = { clock: systemClock, rng: seededRng(1) };
    const client = await kubeClientFromFile(plane.kubeconfig, { ...common, userAgent: "bench" }, { platform });
    const stop = new AbortController();
    resources.defer(() => client.close());
    resources.defer(() => stop.abort());
    // An informer resumes a watch that the server closed for falling behind.
    const select = { namespace, fieldSelector: "spec.nodeName!=", metadataOnly: true };
    const boundPods = createInformer({ ...common, client, ref: resourceRefs.pods, select }, { platform });
    await boundPods.start(stop.signal);
    const cluster = new MeasuredCluster(plane.pids, client, () => boundPods.lister.count(namespaceIndex, namespace));
    await cluster.create(
      resourceRefs.nodes,
      Array.from({ length: nodes }, (_, i) => benchNode(i)),
    );
    // A warm-up, which also waits for the controller manager and the scheduler to lead.
    await cluster.deploy([benchTemplate(1_000, false)], 10);
    return cluster;
  }

  async create(ref: ResourceRef, objects: readonly KubeObject[]): Promise<void> {
    for (let first = 0; first < objects.length; first += 10) {
      await Promise.all(objects.slice(first, first + 10).map((object) => this.#client.create(ref, object)));
    }
  }

  /**
   * Creates a Deployment per template. The rate ends at the last binding. The CPU times run on until the control plane is
   * idle, so they include the events that are posted later, and the next workload does not pay for those.
   * @throws Error if the pods are not bound in time
   */
  async deploy(templates: readonly Template[], replicas: number): Promise<Figures> {
    const pods = templates.length * replicas;
    const wanted = this.#countBound() + pods;
    progress(`binding ${templates.length} x ${replicas} pods`);
    const cpuBeforeMs = await this.#byComponent(cpuMs);
    const startedMs = performance.now();
    await Promise.all(templates.map((template) => this.#createDeployment(template, replicas)));
    while (this.#countBound() < wanted) {
      if (performance.now() - startedMs > deadlineMs)
        throw new Error(`timed out with ${this.#countBound()} of ${wanted} pods bound`);
      await delay(10);
    }
    const figures: Figures = { "pods/s": (pods * 1_000) / (performance.now() - startedMs) };
    progress(`${short(figures["pods/s"] ?? 0)} pods/s at load average ${await loadAverage()}`);
    await this.#untilIdle();
    for (const [component, afterMs] of Object.entries(await this.#byComponent(cpuMs)))
      figures[`${component} CPU per pod, ms`] = (afterMs - (cpuBeforeMs[component] ?? 0)) / pods;
    return figures;
  }

  memoryMiB(): Promise<Figures> {
    return this.#byComponent(async (pid) => (await residentBytes(pid)) / 2 ** 20);
  }

  #createDeployment(template: Template, replicas: number): Promise<unknown> {
    const matchLabels = template.metadata.labels;
    return this.#client.create(resourceRefs.deployments, {
      metadata: { namespace, name: matchLabels?.["app"] ?? "" },
      spec: { replicas, selector: { matchLabels }, template },
    });
  }

  async #untilIdle(): Promise<void> {
    const totalCpuMs = async (): Promise<number> => sum(Object.values(await this.#byComponent(cpuMs)));
    for (let waitedMs = 0; waitedMs < deadlineMs; waitedMs += idleSampleMs) {
      const beforeMs = await totalCpuMs();
      await delay(idleSampleMs);
      if ((await totalCpuMs()) - beforeMs < idleCoreShare * idleSampleMs) return;
    }
    throw new Error("the control plane did not become idle");
  }

  async #byComponent(read: (pid: number) => Promise<number>): Promise<Figures> {
    const figures: Figures = {};
    for (const [component, pids] of Object.entries(this.#pids))
      figures[component] = sum(await Promise.all(pids.map(read)));
    return figures;
  }
}

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}
