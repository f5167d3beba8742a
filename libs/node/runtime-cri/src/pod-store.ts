// The sandboxes and containers of one node in the runtime.
//
// CRI removes a sandbox's containers with it, but the kubelet keeps exited containers for their logs and status. So a
// sandbox that the kubelet removes is only stopped and hidden ("retired"), and goes when its last container does. After
// the kubelet's restart a retired sandbox shows as not ready, and the kubelet removes it again.
import type { PodIdentity, PodRecord } from "@triarch/cri";
import { unlessMissing, type Connection } from "./api/connection.ts";
import { cri } from "./api/methods.ts";
import { labelNames, nodeLabels, type NodeLabels } from "./labels.ts";
import type { LogFiles } from "./logs/log-files.ts";
import { containerRecord, sandboxRecord, type ContainerStatus, type SandboxStatus } from "./records.ts";

export interface ListedPod {
  readonly pod: PodIdentity;
  readonly fingerprint: string;
}

export class PodStore {
  readonly #connection: Connection;
  readonly #node: NodeLabels;
  readonly #logs: LogFiles;
  /** The uid of the pod by sandbox id. An entry goes when its sandbox does. */
  readonly #retired = new Map<string, string>();

  constructor(connection: Connection, node: NodeLabels, logs: LogFiles) {
    this.#connection = connection;
    this.#node = node;
    this.#logs = logs;
  }

  async getPod(uid: string): Promise<PodRecord | undefined> {
    const [listedSandboxes, listedContainers] = await Promise.all([this.sandboxes(uid), this.containers(uid)]);
    const sandboxReads = listedSandboxes
      .filter(({ id }) => !this.#retired.has(id))
      .map(async ({ id }) => {
        const status = await unlessMissing(this.sandboxStatus(id));
        return status === undefined ? [] : [sandboxRecord(status)];
      });
    const containerReads = listedContainers.map(async ({ id, sandboxId }) => {
      const status = await unlessMissing(this.containerStatus(id));
      return status === undefined ? [] : [containerRecord(status, sandboxId)];
    });
    const [sandboxLists, containerLists] = await Promise.all([Promise.all(sandboxReads), Promise.all(containerReads)]);
    const [sandboxes, containers] = [sandboxLists.flat(), containerLists.flat()];
    containers.sort((left, right) => right.attempt - left.attempt || right.createdAtMs - left.createdAtMs);
    const pod = (sandboxes[0] ?? containers[0])?.pod;
    return pod && { pod, sandboxes, containers };
  }

  async listPods(): Promise<readonly ListedPod[]> {
    const [sandboxes, containers] = await Promise.all([this.sandboxes(), this.containers()]);
    const bySandbox = Map.groupBy(containers, ({ sandboxId }) => sandboxId);
    return [...Map.groupBy(sandboxes, ({ metadata }) => metadata?.uid ?? "")].map(([uid, own]) => {
      const { namespace = "", name = "" } = own[0]?.metadata ?? {};
      const parts = own.flatMap((sandbox) => [sandbox, ...(bySandbox.get(sandbox.id) ?? [])]);
      const states = parts.map(({ id, state }) => `${id}=${state}`);
      return { pod: { uid, namespace, name }, fingerprint: states.sort().join(" ") };
    });
  }

  /** Newest first, including retired ones. */
  async sandboxes(podUid?: string) {
    const { items } = await this.#connection.call(cri.listSandboxes, { filter: { labels: this.#labels(podUid) } });
    return items.toSorted((left, right) => (right.metadata?.attempt ?? 0) - (left.metadata?.attempt ?? 0));
  }

  async containers(podUid?: string) {
    return (await this.#connection.call(cri.listContainers, { filter: { labels: this.#labels(podUid) } })).items;
  }

  async sandboxStatus(id: string): Promise<SandboxStatus> {
    const { status } = await this.#connection.call(cri.sandboxStatus, { id });
    if (status === undefined) throw new Error(`the runtime reported no status for sandbox ${id}`);
    return status;
  }

  async containerStatus(id: string): Promise<ContainerStatus> {
    const { status } = await this.#connection.call(cri.containerStatus, { id });
    if (status === undefined) throw new Error(`the runtime reported no status for container ${id}`);
    return status;
  }

  /** Stops the sandbox and releases its addresses. */
  async retireSandbox(id: string): Promise<void> {
    const status = await unlessMissing(this.sandboxStatus(id));
    if (status === undefined) return;
    await unlessMissing(this.#connection.call(cri.stopSandbox, { id }));
    const uid = status.metadata?.uid ?? "";
    this.#retired.set(id, uid);
    await this.#removeEmptySandboxes(uid);
  }

  async removeContainer(id: string): Promise<void> {
    const status = await unlessMissing(this.containerStatus(id));
    if (status === undefined) return;
    await unlessMissing(this.#connection.call(cri.removeContainer, { id }));
    await this.#logs.removeContainer(status);
    await this.#removeEmptySandboxes(status.labels[labelNames.podUid] ?? "");
  }

  /** Finishes removals that failed half way. */
  async collectGarbage(): Promise<void> {
    if (this.#retired.size > 0) await this.#removeEmptySandboxes(undefined);
  }

  async #removeEmptySandboxes(podUid: string | undefined): Promise<void> {
    const retired = [...this.#retired].filter(([, uid]) => podUid === undefined || uid === podUid);
    if (retired.length === 0) return;
    const inUse = new Set((await this.containers(podUid)).map(({ sandboxId }) => sandboxId));
    for (const [id, uid] of retired.filter(([id]) => !inUse.has(id))) {
      const pod = (await unlessMissing(this.sandboxStatus(id)))?.metadata;
      await unlessMissing(this.#connection.call(cri.removeSandbox, { id }));
      this.#retired.delete(id);
      if (pod !== undefined && (await this.sandboxes(uid)).length === 0) await this.#logs.removePod(pod);
    }
  }

  #labels(podUid: string | undefined): Readonly<Record<string, string>> {
    return { ...nodeLabels(this.#node), ...(podUid === undefined ? {} : { [labelNames.podUid]: podUid }) };
  }
}
