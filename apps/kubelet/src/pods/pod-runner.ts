// Executes the plans of one pod, and holds what they leave behind for the next plan and the status.
import type { Pod, RuntimeClass } from "@triarch/apimachinery";
import { assertNever, messageOf } from "@triarch/base";
import { resourceRefs } from "@triarch/client";
import type { ContainerRecord, PodRecord, Sandbox } from "@triarch/cri";
import { rejectReservedPorts } from "../admission/reserved-ports.ts";
import { rejectUnsupported, UnsupportedFieldError } from "../admission/unsupported-fields.ts";
import { containerResources } from "../containers/container-resources.ts";
import { requireAboveUsage } from "../containers/resize.ts";
import { attachLimitFailure } from "../volumes/attach-limit.ts";
import { assignIdRange } from "../volumes/user-namespaces.ts";
import { terminationMessage } from "../volumes/termination-message.ts";
import { startContainer } from "./container-starter.ts";
import { ContainerWaits } from "./container-waits.ts";
import { allContainers, containerNamed, graceSecondsOf, uidOf, type PodFailure } from "../model/pod-containers.ts";
import { ignoredBandwidth } from "./ignored-annotations.ts";
import { OomKills } from "./oom-kills.ts";
import { PodCgroup } from "./pod-cgroup.ts";
import { eventsOf, type PodContext } from "./pod-context.ts";
import { running, withHistory, type KnownContainer } from "./pod-history.ts";
import { killPod, stopContainer, type StopRequest } from "./pod-killer.ts";
import { sandboxName, type PodAction } from "./pod-plan.ts";
import type { PodResources } from "./pod-resources.ts";
import { podIpsOf } from "./pod-status.ts";
import { withRounds } from "./restart-rounds.ts";
import { sandboxConfig } from "./sandbox-config.ts";

/** A pod and what exists of it, at one moment. */
export interface PodView {
  readonly pod: Pod;
  /** Newest first. */
  readonly sandboxes: readonly Sandbox[];
  /** Newest first. */
  readonly containers: readonly KnownContainer[];
  /** The pod's cgroup does not have the limits that it should have now. */
  readonly podResizeDue: boolean;
}

type Action<Kind extends PodAction["kind"]> = Extract<PodAction, { kind: Kind }>;

const releasePollMs = 1_000;
/** The events of the steps towards a sandbox, with the start of each one's message. */
const failurePrefixes = {
  FailedMount: "",
  FailedPrepareDynamicResources: "Failed to prepare dynamic resources: ",
  FailedCreatePodSandBox: "Failed to create pod sandbox: ",
};

export class PodRunner {
  readonly waits: ContainerWaits;
  /** Set once the pod cannot run on this node. */
  rejection: PodFailure | undefined;
  readonly #cgroup: PodCgroup;
  readonly #oomKills: OomKills;
  /** Why the last resize failed, by the name of the container or `sandboxName`. */
  readonly #resizeErrors = new Map<string, string>();
  readonly #context: PodContext;
  readonly #resources: PodResources;
  /** These three are keyed by container id, and an entry goes when its container does. */
  readonly #replacing = new Set<string>();
  readonly #hooked = new Set<string>();
  readonly #messages = new Map<string, string>();
  /** The container whose start, including its postStart hook, is in progress. */
  #starting: string | undefined;

  constructor(context: PodContext, resources: PodResources) {
    this.#context = context;
    this.#resources = resources;
    this.waits = new ContainerWaits(context.clock);
    this.#cgroup = new PodCgroup(context);
    this.#oomKills = new OomKills(context.cgroups);
  }

  get resizeError(): string | undefined {
    return [...this.#resizeErrors.values()].at(-1);
  }

  /** @returns whether the pod must be planned again */
  repairCgroup(pod: Pod): Promise<boolean> {
    return this.#cgroup.repair(pod);
  }

  /** Combines the runtime's record with what only the kubelet knows. */
  async view(pod: Pod, record: PodRecord | undefined): Promise<PodView> {
    this.#context.hostPorts?.observe(pod, record?.sandboxes[0]);
    const records: KnownContainer[] = [];
    for (const container of record?.containers ?? []) {
      records.push(await this.#annotate(pod, await this.#oomKills.correct(pod, container)));
    }
    const containers = withRounds(pod, withHistory(pod, records, this.#context.clock.nowMs()));
    const podResizeDue = this.#cgroup.isOutdated(pod, running(containers));
    return { pod, sandboxes: record?.sandboxes ?? [], containers, podResizeDue };
  }

  /** @throws Error if the runtime fails to stop or remove something, or the signal aborts */
  async perform(view: PodView, actions: readonly PodAction[], signal: AbortSignal): Promise<void> {
    const { runtime } = this.#context;
    for (const action of actions) {
      signal.throwIfAborted();
      if (action.kind === "removeSandbox") await runtime.removeSandbox(action.id);
      else if (action.kind === "removeContainer") await this.#remove(action.id);
      else if (action.kind === "createSandbox") await this.#createSandbox(view.pod, action, signal);
      else if (action.kind === "startContainer") await this.#start(view, action, signal);
      else if (action.kind === "resizeContainer") await this.#resizeContainer(view, action);
      else if (action.kind === "resizePod") await this.#resizePod(view);
      else if (action.kind === "stopContainer") await this.#stop(view, action, signal);
      else if (action.kind !== "tearDown") assertNever(action);
    }
  }

  /** Stops everything and removes the sandbox, the claims and the volumes. Exited containers stay, for their logs. */
  async terminate(view: PodView, deadlineMs: number, signal: AbortSignal): Promise<void> {
    const uid = uidOf(view.pod);
    this.#oomKills.stopping(view.containers);
    await killPod(this.#context, uid, this.#stopRequest(view, deadlineMs, signal));
    // The address is free now, and releasing the volumes can take long.
    this.#context.hostPorts?.observe(view.pod, undefined);
    await this.#resources.release(view.pod, signal);
    await this.#cgroup.remove(uid);
  }

  /** Removes the rest of a terminated pod. */
  async removeAll({ pod, containers }: PodView, signal: AbortSignal): Promise<void> {
    for (const { id, missing } of containers) if (missing !== true) await this.#remove(id);
    while (this.#resources.volumes?.isReleasing(uidOf(pod)) === true)
      await this.#context.platform.timers.sleep(releasePollMs, { signal });
    await this.#resources.volumes?.remove(uidOf(pod));
    await this.#context.directories?.removePod(uidOf(pod));
  }

  async #annotate(pod: Pod, record: ContainerRecord): Promise<KnownContainer> {
    const { directories, runtime } = this.#context;
    const { id, name, state } = record;
    const container = containerNamed(pod, name)?.container;
    const awaitsHook = name === this.#starting && container?.lifecycle?.postStart !== undefined;
    if (state.kind === "running" && awaitsHook) return { ...record, state: { kind: "created" } };
    if (state.kind !== "exited" || container === undefined) return record;
    if (directories !== undefined && !this.#messages.has(id)) {
      this.#messages.set(
        id,
        await terminationMessage(this.#context.platform, { directories, runtime }, container, record),
      );
    }
    const message = [state.message, this.#messages.get(id)].filter((part) => part).join(": ");
    return { ...record, state: message === "" ? state : { ...state, message }, replacing: this.#replacing.has(id) };
  }

  async #remove(id: string): Promise<void> {
    await this.#context.runtime.removeContainer(id);
    for (const known of [this.#replacing, this.#hooked, this.#messages]) known.delete(id);
    this.#oomKills.forget(id);
  }

  async #createSandbox(pod: Pod, { attempt }: Action<"createSandbox">, signal: AbortSignal): Promise<void> {
    const { runtime, node, dns, directories } = this.#context;
    const event = eventsOf(this.#context, pod);
    let reason: keyof typeof failurePrefixes = "FailedMount";
    let imageProblem: string | undefined;
    try {
      if (directories !== undefined) rejectUnsupported(pod, { features: await runtime.features() });
      await this.#resources.setUpVolumes(pod, false, signal);
      signal.throwIfAborted();
      reason = "FailedPrepareDynamicResources";
      await this.#resources.prepareClaims(pod, signal);
      signal.throwIfAborted();
      reason = "FailedCreatePodSandBox";
      if (directories !== undefined) rejectReservedPorts(pod, this.#context.reservedPorts, this.#context.vxlanPort);
      const runtimeHandler = await this.#runtimeHandler(pod);
      imageProblem = await this.#context.nodeImages?.provideSandboxImage(signal);
      const config = {
        ...sandboxConfig(pod, { attempt, nodeName: node.nodeName, domain: dns.domain, runtimeHandler }),
        ...(this.#context.hostPorts !== undefined && { portMappings: [] }),
        cgroupParent: await this.#cgroup.create(pod),
        userNamespace:
          pod.spec?.hostUsers === false
            ? directories && (await assignIdRange(this.#context.platform, directories, uidOf(pod)))
            : undefined,
      };
      await (this.#context.addresses?.createSandbox(config, signal) ?? runtime.createSandbox(config));
      this.waits.stepSucceeded(sandboxName);
      // Only the built-in network has a publisher of host ports.
      const ignored = this.#context.hostPorts && ignoredBandwidth(pod);
      if (ignored !== undefined) event("Warning", "BandwidthNotLimited", ignored);
    } catch (error) {
      signal.throwIfAborted();
      const message = [imageProblem ?? [], messageOf(error)].flat().join("; then ");
      this.waits.stepFailed(sandboxName);
      this.rejection = attachLimitFailure(error);
      if (error instanceof UnsupportedFieldError) {
        const waiting = { reason: "UnsupportedField", message };
        for (const { container } of allContainers(pod)) this.waits.reasons.set(container.name, waiting);
        return event("Warning", waiting.reason, message);
      }
      event("Warning", reason, `${failurePrefixes[reason]}${message}`);
    }
  }

  async #runtimeHandler({ spec }: Pod): Promise<string | undefined> {
    const name = spec?.runtimeClassName ?? "";
    if (name === "") return undefined;
    return (await this.#context.client.get<RuntimeClass>(resourceRefs.runtimeClasses, { name })).handler;
  }

  async #start(
    { pod, sandboxes, containers }: PodView,
    action: Action<"startContainer">,
    signal: AbortSignal,
  ): Promise<void> {
    const [sandbox] = sandboxes;
    if (sandbox === undefined) return;
    const { name } = action.container;
    const message = this.#context.hostPorts?.problemOf(pod);
    if (message !== undefined) return this.waits.stepFailed(name, { reason: "CreateContainerConfigError", message });
    this.#starting = name;
    try {
      const request = { ...action, pod, sandbox, containers, resources: this.#resources, signal };
      const waiting = await startContainer(this.#context, request);
      if (waiting === undefined) this.waits.stepSucceeded(name);
      else this.waits.stepFailed(name, waiting);
    } finally {
      this.#starting = undefined;
    }
  }

  #resizePod({ pod, containers }: PodView): Promise<void> {
    return this.#resize(pod, undefined, () => this.#cgroup.update(pod, running(containers)));
  }

  #resizeContainer({ pod, containers }: PodView, { container, id }: Action<"resizeContainer">): Promise<void> {
    const { runtime } = this.#context;
    const wanted = containerResources(container, pod);
    const { memoryLimitBytes: limit = Infinity } = wanted;
    const present = containers.find((record) => record.id === id)?.resources?.memoryLimitBytes ?? Infinity;
    return this.#resize(pod, container.name, async () => {
      if (limit < present && runtime.simulated !== true) {
        requireAboveUsage(limit, (await runtime.usage()).find((usage) => usage.id === id)?.workingSetBytes);
      }
      await runtime.updateContainer(id, wanted);
    });
  }

  /** @param containerName undefined for the pod itself */
  async #resize(pod: Pod, containerName: string | undefined, apply: () => Promise<unknown>): Promise<void> {
    const name = containerName ?? sandboxName;
    try {
      await apply();
      this.#resizeErrors.delete(name);
      this.waits.stepSucceeded(name);
    } catch (error) {
      this.#resizeErrors.set(name, messageOf(error));
      this.waits.stepFailed(name);
      eventsOf(this.#context, pod, containerName)("Warning", "ResizeError", messageOf(error));
    }
  }

  async #stop(view: PodView, action: Action<"stopContainer">, signal: AbortSignal): Promise<void> {
    const { record, reason, replace, graceSeconds = graceSecondsOf(view.pod) } = action;
    if (replace === true) this.#replacing.add(record.id);
    this.#oomKills.stopping([record]);
    const request = this.#stopRequest(view, this.#context.clock.monotonicMs() + graceSeconds * 1000, signal);
    await stopContainer(this.#context, request, record, { reason });
  }

  #stopRequest({ pod, sandboxes }: PodView, deadlineMs: number, signal: AbortSignal): StopRequest {
    const [podIp = ""] = podIpsOf(pod, sandboxes[0], this.#context.node.hostIp);
    return { pod, podIp, deadlineMs, hooked: this.#hooked, signal };
  }
}
