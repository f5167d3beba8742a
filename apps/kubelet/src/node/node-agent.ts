// Registers the Node, updates its status and keeps its Lease renewed.
import { isDeepStrictEqual } from "node:util";
import {
  imageProblemsAnnotation,
  localPath,
  providedIpAnnotation,
  type Node,
  type NodeStatus,
  volumeFolder,
} from "@triarch/apimachinery";
import { type Clock, messageOf, type Timers } from "@triarch/base";
import { ApiError, type KubeClient, type Lister, resourceRefs } from "@triarch/client";
import type { ContainerRuntime } from "@triarch/cri";
import type { Platform } from "@triarch/platform";
import type { Logger } from "@triarch/telemetry";
import type { NodeImages } from "../images/node-images.ts";
import { SerialTask } from "../model/serial-task.ts";
import type { SyncHealth } from "../model/sync-health.ts";
import type { Pressure } from "../resources/eviction-manager.ts";
import { cloudAddresses, registrationProblem } from "./cloud-provider.ts";
import { keepNodeLease } from "./node-lease.ts";
import {
  newNode,
  nodeLabels,
  nodeStatus,
  type MachineFacts,
  type NodeStatusInput,
  type Registration,
} from "./node-status.ts";

const retryMs = 1_000;
const networkPatienceMs = 10_000;
/** The Lease is the heartbeat. Each write of a Node costs a backup segment and its upload, so an unchanged one is rare. */
const unchangedReportIntervalMs = 3_600_000;
/** After a larger step of the wall clock the status is written again, because its times would be misleading. */
const clockStepMsMax = 1_000;

type RuntimeState = Pick<NodeStatusInput, "runtimeVersion" | "runtimeError" | "networkError">;

interface StatusWrite {
  readonly sent: NodeStatus;
  readonly stored: NodeStatus | undefined;
  readonly nowMs: number;
  readonly monotonicMs: number;
}

/** Says why pods cannot be attached to the network. It does not reject. @param podCidr separated by commas */
export type NetworkCheck = (podCidr: string | undefined) => Promise<string | undefined>;

export interface NodeAgentOptions extends Registration {
  readonly client: KubeClient;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly logger: Logger;
  readonly runtime: ContainerRuntime;
  readonly checkNetwork?: NetworkCheck | undefined;
  /** Holds this node only. */
  readonly nodes: Lister<Node>;
  readonly nodeName: string;
  readonly nodeIp: string;
  readonly port: number;
  readonly maxPods: number;
  readonly facts: MachineFacts;
  readonly allocatable: NodeStatusInput["allocatable"];
  /** Kept on the Node. */
  readonly annotations: Readonly<Record<string, string>>;
  readonly health?: Pick<SyncHealth, "problem">;
  readonly nodeImages?: Pick<NodeImages, "list" | "problems"> | undefined;
  readonly deviceCounts?: () => NodeStatusInput["devices"];
  readonly listRuntimeHandlers?: () => NodeStatusInput["runtimeHandlers"];
  readonly listVolumesInUse?: () => NodeStatusInput["volumesInUse"];
  readonly statusPeriodMs: number;
  readonly leasePeriodMs: number;
  readonly leaseDurationSeconds: number;
}

export class NodeAgent {
  readonly #platform: Platform;
  readonly #options: NodeAgentOptions;
  readonly #statusUpdates: SerialTask;
  #pressure: Pressure = { memory: false, disk: false, pid: false };
  #runtime: RuntimeState = { runtimeVersion: undefined, runtimeError: undefined };
  #lastHeartbeatMs: number | undefined;
  #lastWrite: StatusWrite | undefined;
  #isShuttingDown = false;
  #isCheckingNetwork = false;
  #loggedProblem: string | undefined;
  /** The callers of `report` that wait for the next update to begin. */
  #nextReport: PromiseWithResolvers<Node> | undefined;

  constructor(platform: Platform, options: NodeAgentOptions) {
    this.#platform = platform;
    this.#options = options;
    this.#statusUpdates = new SerialTask(options.timers, () => this.#heartbeat());
  }

  /** The Node as the watch last showed it. */
  cached(): Node | undefined {
    return this.#options.nodes.get(this.#options.nodeName);
  }

  get podCidr(): string | undefined {
    return this.cached()?.spec?.podCIDR;
  }

  /** Monotonic milliseconds at which the API last had the current status. */
  get lastHeartbeatMs(): number | undefined {
    return this.#lastHeartbeatMs;
  }

  /** The Node with this kubelet's current status. It is available before the Node is registered. */
  view(stored = this.cached()): Node {
    const fresh = newNode(this.#statusInput(stored), this.#options);
    return { ...fresh, ...stored, ...(fresh.status && { status: fresh.status }) };
  }

  /** Something that the status shows has changed. */
  changed(): void {
    this.#statusUpdates.request();
  }

  /** Updates the status. @returns the response to an update that began after this call */
  report(): Promise<Node> {
    this.#nextReport ??= Promise.withResolvers();
    this.changed();
    return this.#nextReport.promise;
  }

  setPressure(pressure: Pressure): void {
    const previous = this.#pressure;
    this.#pressure = pressure;
    if (!isDeepStrictEqual(previous, pressure)) this.changed();
  }

  setShuttingDown(isShuttingDown: boolean): void {
    if (isShuttingDown !== this.#isShuttingDown) this.changed();
    this.#isShuttingDown = isShuttingDown;
  }

  async run(signal: AbortSignal): Promise<void> {
    this.changed();
    await keepNodeLease(this.#platform, this.#options, signal);
    void this.#statusUpdates.close();
  }

  async #heartbeat(): Promise<number> {
    const { logger, clock, statusPeriodMs } = this.#options;
    this.#runtime = await this.#readRuntime();
    const report = this.#nextReport;
    this.#nextReport = undefined;
    try {
      const written = await this.#putStatus({ isRequired: report !== undefined });
      report?.resolve(written);
      this.#lastHeartbeatMs = clock.monotonicMs();
      return (this.#runtime.runtimeError ?? this.#runtime.networkError) === undefined ? statusPeriodMs : retryMs;
    } catch (error) {
      report?.reject(error);
      logger.warn({ error: String(error) }, "failed to update node status, retrying");
      return retryMs;
    }
  }

  async #readRuntime(): Promise<RuntimeState> {
    const { runtime } = this.#options;
    try {
      const runtimeVersion = `${runtime.scheme}://${await runtime.version()}`;
      const networkError = await this.#readNetwork();
      return { runtimeVersion, runtimeError: undefined, networkError };
    } catch (error) {
      return { runtimeVersion: undefined, runtimeError: messageOf(error) };
    }
  }

  /** The check reads files. While it hangs its last result stands, so that the status can still name what hangs. */
  async #readNetwork(): Promise<string | undefined> {
    const { checkNetwork, timers } = this.#options;
    if (checkNetwork === undefined) return undefined;
    if (this.#isCheckingNetwork) return this.#runtime.networkError;
    this.#isCheckingNetwork = true;
    const result = Promise.withResolvers<string | undefined>();
    const timer = timers.after(networkPatienceMs, () => result.resolve(this.#runtime.networkError));
    const check = checkNetwork(this.cached()?.spec?.podCIDRs?.join(",") ?? this.podCidr).then((networkError) => {
      this.#isCheckingNetwork = false;
      this.#runtime = { ...this.#runtime, networkError };
      return networkError;
    });
    return Promise.race([check, result.promise]).finally(() => timer.cancel());
  }

  #statusInput(stored: Node | undefined): NodeStatusInput {
    return {
      ...this.#options,
      ...this.#runtime,
      syncProblem: this.#options.health?.problem,
      pressure: this.#pressure,
      devices: this.#options.deviceCounts?.(),
      runtimeHandlers: this.#options.listRuntimeHandlers?.(),
      volumesInUse: this.#options.listVolumesInUse?.(),
      images: this.#options.nodeImages?.list.images,
      isShuttingDown: this.#isShuttingDown,
      cloudAddresses: cloudAddresses(stored, this.#options),
      podCidr: stored?.spec?.podCIDR,
      nowMs: this.#options.clock.nowMs(),
      previous: stored?.status,
    };
  }

  async #putStatus({ isRequired }: { readonly isRequired: boolean }): Promise<Node> {
    const { client, clock, nodeName: name } = this.#options;
    let stored = await this.#find();
    if (stored === undefined) {
      stored = await client.create(resourceRefs.nodes, newNode(this.#statusInput(undefined), this.#options));
      this.#options.logger.info({ node: name }, "node registered");
    }
    await this.#patchIdentity(stored);
    const [input, monotonicMs] = [this.#statusInput(stored), clock.monotonicMs()];
    if (!isRequired && this.#isCurrent(input, monotonicMs)) return stored;
    const status = nodeStatus(input);
    const withdrawn = Object.fromEntries(Object.keys(stored.status?.allocatable ?? {}).map((key) => [key, null]));
    // The cloud's addresses are left out, because it may have changed them since they were read.
    const { addresses, ...rest } = status;
    const owned = input.cloudAddresses === undefined ? { ...rest, addresses } : rest;
    const emptied = { volumesInUse: null, ...(input.images && { images: null }) };
    const patch = { status: { ...emptied, ...owned, allocatable: { ...withdrawn, ...status.allocatable } } };
    const written = await client.patch<Node>(resourceRefs.nodes, { name }, patch, {
      type: "strategic",
      subresource: "status",
    });
    this.#lastWrite = { sent: status, stored: written.status, nowMs: input.nowMs, monotonicMs };
    return written;
  }

  /** Keeps the kubelet's labels, annotations and provider id on a Node that exists. */
  async #patchIdentity(stored: Node): Promise<void> {
    const { client, logger, nodeName: name, nodeIp, facts, cloudProvider, providerId } = this.#options;
    const problem = registrationProblem(stored, this.#options);
    if (problem !== undefined && problem !== this.#loggedProblem) logger.warn({ node: name }, problem);
    this.#loggedProblem = problem;
    const annotations = {
      [volumeFolder.hostAnnotation]: null,
      ...this.#options.annotations,
      [imageProblemsAnnotation]: this.#options.nodeImages?.problems ?? null,
      [localPath.fillingAnnotation]: this.#pressure.fillingClaims?.join("\n") ?? null,
      [providedIpAnnotation]: cloudProvider === undefined ? null : nodeIp,
    };
    const metadata = { labels: nodeLabels(name, facts), annotations };
    const differs = (part: keyof typeof metadata): boolean =>
      Object.entries(metadata[part]).some(([key, value]) => (stored.metadata?.[part]?.[key] ?? null) !== value);
    const lacksId = providerId !== undefined && (stored.spec?.providerID ?? "") === "";
    if (!differs("labels") && !differs("annotations") && !lacksId) return;
    const patch = { metadata, ...(lacksId && { spec: { providerID: providerId } }) };
    await client.patch(resourceRefs.nodes, { name }, patch, { type: "merge" });
  }

  /** Whether the last write is recent, is still stored, and would be the same now except for its time. */
  #isCurrent(input: NodeStatusInput, monotonicMs: number): boolean {
    const last = this.#lastWrite;
    if (last === undefined) return false;
    const ageMs = monotonicMs - last.monotonicMs;
    if (ageMs >= unchangedReportIntervalMs || Math.abs(input.nowMs - last.nowMs - ageMs) > clockStepMsMax) return false;
    return (
      isDeepStrictEqual(input.previous, last.stored) &&
      isDeepStrictEqual(nodeStatus({ ...input, nowMs: last.nowMs }), last.sent)
    );
  }

  async #find(): Promise<Node | undefined> {
    try {
      return await this.#options.client.get<Node>(resourceRefs.nodes, { name: this.#options.nodeName });
    } catch (error) {
      if (error instanceof ApiError && error.code === 404) return undefined;
      throw error;
    }
  }
}
