// Pods as Docker containers: a pause container without Docker networking is the sandbox, CNI gives it its network, and the
// pod's containers join its network and IPC namespaces. Labels identify everything, so no state is lost at a restart.
import type Docker from "dockerode";
import type { Duplex, Readable } from "node:stream";
import { PodNetwork } from "@triarch/cni";
import { dockerClient } from "@triarch/machine";
import {
  connectInPod,
  type CommandEnd,
  type ContainerConfig,
  type ContainerResources,
  type ContainerStreams,
  type ContainerProcess,
  type ContainerUsage,
  type ExecResult,
  type ImageInfo,
  type ImageStore,
  type LogLimits,
  type LogOptions,
  type NodeRuntime,
  type PodIdentity,
  type PodRecord,
  type PullOptions,
  type RuntimeFeatures,
  type Sandbox,
  type SandboxConfig,
} from "@triarch/cri";
import { withCdiEnvironment } from "./cdi-environment.ts";
import { attachTo, execute, runCommand } from "./commands.ts";
import { ContainerFactory, type ContainerFactoryOptions } from "./container-factory.ts";
import { hasUnifiedCgroups, killAsGroup, membershipOf, requireLocalProcess } from "./container-process.ts";
import { containerOptions, resourceOptions } from "./create-options.ts";
import { Engine, unlessDone } from "./engine.ts";
import { engineFeatures, requireEnforceable, type EngineInfo } from "./engine-info.ts";
import { followEvents } from "./events.ts";
import { imageFolderOf, readEngineInfo } from "./image-folder.ts";
import { dockerImageStore } from "./image-store.ts";
import { extractImage, ImageDigests, imageInfo, pullImage, removeImage } from "./images.ts";
import { containerRecord } from "./inspect.ts";
import { labelNames, nodeFilter, podLabels, podOf } from "./labels.ts";
import { PublishedLogs, type PublishedLogsOptions } from "./published-logs.ts";
import { readLogs } from "./read-logs.ts";
import { UsageReader } from "./usage.ts";

export interface DockerRuntimeOptions extends ContainerFactoryOptions {
  /** Holds the pod network's state; one per node. */
  readonly stateDir: string;
  /** Where log shippers find the containers' logs. Absent: only in Docker's directory. */
  readonly logs?: PublishedLogsOptions;
  /** For new containers. */
  readonly logLimits?: LogLimits | undefined;
  readonly docker?: Docker;
  readonly cniPluginDir?: string;
  /** A third-party CNI configuration, which replaces the built-in network. */
  readonly cniConfDir?: string | undefined;
  /** The pods' MTU follows the interface with this address. */
  readonly nodeIp?: string | undefined;
  /** Of each call to the engine; default 2 minutes. */
  readonly timeoutMs?: number | undefined;
}

/** The container of an image export that is older than this was left by a crash. */
const exportAgeMaxMs = 900_000;
const recursiveReadOnlyApiMinor = 44;

export function createDockerRuntime(options: DockerRuntimeOptions): NodeRuntime {
  return new DockerRuntime(options);
}

class DockerRuntime implements NodeRuntime {
  readonly scheme = "docker";
  readonly imageStore: ImageStore;
  readonly #options: DockerRuntimeOptions;
  readonly #engine: Engine;
  readonly #network: PodNetwork;
  readonly #containers: ContainerFactory;
  readonly #usage: UsageReader;
  readonly #digests: ImageDigests;
  readonly #logs: PublishedLogs | undefined;
  #podCidrs: readonly string[] | undefined;
  #features: RuntimeFeatures | undefined;
  #info: EngineInfo | undefined;

  constructor(options: DockerRuntimeOptions) {
    const { stateDir, cniPluginDir: pluginDir, cniConfDir: confDir, nodeIp } = options;
    this.#options = options;
    this.#engine = new Engine(options.docker ?? dockerClient(), options.timeoutMs);
    this.#network = new PodNetwork({ stateDir, pluginDir, confDir, nodeIp });
    this.#containers = new ContainerFactory(this.#engine, this.#network, options);
    this.#logs = options.logs === undefined ? undefined : new PublishedLogs(this.#engine, options.logs);
    this.#digests = new ImageDigests(this.#engine);
    this.imageStore = dockerImageStore(this.#engine, options.pause.image);
    this.#usage = new UsageReader(this.#engine, options);
  }

  version(): Promise<string> {
    return this.#engine.version();
  }

  async features(): Promise<RuntimeFeatures> {
    return (this.#features ??= await this.#featuresOf(await this.#engineInfo()));
  }

  async reloadFeatures(): Promise<void> {
    this.#info = await this.#readInfo();
    this.#features = await this.#featuresOf(this.#info);
  }

  setPodCidr(podCidrs: string): void {
    this.#podCidrs = podCidrs.split(",");
  }

  createSandbox(config: SandboxConfig): Promise<Sandbox> {
    return this.#containers.createSandbox(config, this.#podCidrs);
  }

  removeSandbox(id: string): Promise<void> {
    return this.#containers.removeSandbox(id);
  }

  async createContainer(sandbox: Sandbox, config: ContainerConfig): Promise<string> {
    const info = await this.#engineInfo();
    requireEnforceable(info, config.resources);
    const complete = await withCdiEnvironment(config, info.CDISpecDirs ?? []);
    const environment = {
      sandbox: await this.#engine.mustInspect(sandbox.id),
      recursiveReadOnly: await this.#engine.speaks(recursiveReadOnlyApiMinor),
    };
    return this.#containers.create(containerOptions(this.#options, sandbox, complete, environment));
  }

  async startContainer(id: string): Promise<void> {
    await this.#containers.start(id);
    const info = await this.#engine.inspect(id);
    if (hasUnifiedCgroups()) await killAsGroup((await membershipOf(id, info?.State.Pid)) ?? "");
    await this.#logs?.publish(info);
  }

  async stopContainer(id: string, graceSeconds: number): Promise<void> {
    const stop = (abortSignal: AbortSignal) => this.#container(id).stop({ t: graceSeconds, abortSignal });
    await unlessDone(this.#engine.call("stop container", stop, { extraMs: graceSeconds * 1000 }));
  }

  async updateContainer(id: string, resources: ContainerResources): Promise<void> {
    requireEnforceable(await this.#engineInfo(), resources);
    await this.#engine.call("update container", (abortSignal) =>
      this.#container(id).update({ ...resourceOptions(resources), abortSignal }),
    );
  }

  async removeContainer(id: string): Promise<void> {
    await this.#engine.remove(id);
    await this.#logs?.remove(id);
  }

  async getPod(uid: string): Promise<PodRecord | undefined> {
    const found = await this.#engine.list([...nodeFilter(this.#options), `${labelNames.podUid}=${uid}`], true);
    const [first] = found;
    if (first === undefined) return undefined;
    const infos = (await Promise.all(found.map(({ Id }) => this.#engine.inspect(Id)))).filter((info) => !!info);
    const { sandbox = [], container = [] } = Object.groupBy(infos, (info) => info.Config.Labels[labelNames.kind] ?? "");
    const sandboxes = await Promise.all(sandbox.map((info) => this.#containers.sandboxOf(info)));
    const containers = await Promise.all(
      container.map(async (info) =>
        containerRecord(
          info,
          await this.#digests.of(info.Image, info.Config.Labels[labelNames.image] ?? info.Config.Image),
        ),
      ),
    );
    return {
      pod: podOf(first.Labels),
      sandboxes: sandboxes.sort((left, right) => right.attempt - left.attempt),
      containers: containers.sort(
        (left, right) => right.attempt - left.attempt || right.createdAtMs - left.createdAtMs,
      ),
    };
  }

  async listPods(): Promise<readonly { readonly pod: PodIdentity; readonly fingerprint: string }[]> {
    const found = await this.#engine.list(nodeFilter(this.#options), true);
    const pods = Map.groupBy(found, ({ Labels }) => Labels[labelNames.podUid] ?? "");
    return [...pods.values()].map((containers) => ({
      pod: podOf(containers[0]?.Labels ?? {}),
      fingerprint: containers
        .map(({ Id, State }) => `${Id}=${State}`)
        .sort()
        .join(" "),
    }));
  }

  subscribe(changed: (podUid: string) => void, signal: AbortSignal): void {
    void followEvents(this.#engine, this.#options, changed, signal);
  }

  logs(id: string, options: LogOptions): Promise<Readable> {
    return readLogs(this.#engine, id, options);
  }

  exec(id: string, command: readonly string[], timeoutMs: number, signal?: AbortSignal): Promise<ExecResult> {
    return execute(this.#engine, id, { command, timeoutMs, signal });
  }

  runCommand(
    id: string,
    command: { readonly command: readonly string[]; readonly tty: boolean },
    streams: ContainerStreams,
  ): Promise<CommandEnd> {
    return runCommand(this.#engine, id, command, streams);
  }

  attach(id: string, streams: ContainerStreams): Promise<CommandEnd> {
    return attachTo(this.#engine, id, streams);
  }

  async connect(sandboxId: string, port: number, signal: AbortSignal): Promise<Duplex> {
    const { State: state } = await this.#engine.mustInspect(sandboxId);
    if (!state.Running) throw new Error("the pod is not running");
    await requireLocalProcess(sandboxId, state.Pid);
    return connectInPod(`/proc/${state.Pid}/ns/net`, port, signal);
  }

  usage(): Promise<readonly ContainerUsage[]> {
    return this.#usage.usage();
  }

  processes(): Promise<readonly ContainerProcess[]> {
    return this.#usage.processes();
  }

  diskUsageBytes(id: string): Promise<number> {
    return this.#usage.diskUsageBytes(id);
  }

  async imageId(image: string): Promise<string | undefined> {
    return (await this.imageInfo(image))?.id;
  }

  imageInfo(image: string): Promise<ImageInfo | undefined> {
    return imageInfo(this.#engine, image);
  }

  pullImage(image: string, options: PullOptions = {}): Promise<string> {
    return pullImage(this.#engine, image, options);
  }

  removeImage(image: string): Promise<boolean> {
    return removeImage(this.#engine, image);
  }

  extractImage(request: { pod: PodIdentity; image: string; directory: string }, signal: AbortSignal): Promise<void> {
    return extractImage(this.#engine, { ...request, labels: podLabels(this.#options, request.pod) }, signal);
  }

  async collectGarbage(): Promise<void> {
    // Listed first: a sandbox exists before its attachment does, so a new one cannot look orphaned.
    const attached = await this.#network.list();
    const logged = (await this.#logs?.recorded()) ?? [];
    const containers = await this.#engine.list(nodeFilter(this.#options), true);
    const present = new Set(containers.map(({ Id }) => Id));
    for (const id of attached) if (!present.has(id)) await this.#network.remove(id);
    for (const { Id, Labels, Created } of containers) {
      const isStale = Labels[labelNames.kind] === "export" && Date.now() - Created * 1000 > exportAgeMaxMs;
      if (isStale) await this.#engine.remove(Id);
    }
    await this.#logs?.sync(logged, containers);
  }

  async repairLogs(): Promise<void> {
    await this.#logs?.repair();
  }

  async close(): Promise<void> {
    // Every request has its own connection; event streams end with the signal given to `subscribe`.
  }

  async #engineInfo(): Promise<EngineInfo> {
    return (this.#info ??= await this.#readInfo());
  }

  async #featuresOf(info: EngineInfo): Promise<RuntimeFeatures> {
    const features = engineFeatures(info, await this.#engine.speaks(recursiveReadOnlyApiMinor));
    return { ...features, storageDir: await imageFolderOf(info) };
  }

  #readInfo(): Promise<EngineInfo> {
    return this.#engine.call("info", (abortSignal) => readEngineInfo(this.#engine.docker, abortSignal));
  }

  #container(id: string): Docker.Container {
    return this.#engine.docker.getContainer(id);
  }
}
