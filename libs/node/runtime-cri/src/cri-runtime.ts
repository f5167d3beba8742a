// Pods on a runtime that speaks CRI v1, such as containerd or CRI-O. Labels identify everything, so no state is lost when
// the kubelet restarts.
import type { Duplex, Readable } from "node:stream";
import { setTimeout as delay } from "node:timers/promises";
import {
  type CommandEnd,
  type ContainerConfig,
  type ContainerProcess,
  type ContainerResources,
  type ContainerStreams,
  type ContainerUsage,
  type ExecResult,
  type ImageInfo,
  type ImageStore,
  keepingLastOutput,
  type LogLimits,
  type LogOptions,
  logSizeBytes,
  type NodeRuntime,
  type PodRecord,
  type PullOptions,
  type RuntimeFeatures,
  type Sandbox,
  type SandboxConfig,
} from "@triarch/cri";
import { systemPlatform } from "@triarch/platform";
import { Connection, unlessMissing } from "./api/connection.ts";
import { cri } from "./api/methods.ts";
import { Images } from "./images.ts";
import { annotationNames, type NodeLabels } from "./labels.ts";
import { LogFiles } from "./logs/log-files.ts";
import { logStream } from "./logs/log-reader.ts";
import { builtInListKeeper, configureNetwork, type NetworkOptions } from "./network.ts";
import { raiseOpenFiles } from "./open-files.ts";
import { PodStore, type ListedPod } from "./pod-store.ts";
import { sandboxRecord, storedConfig } from "./records.ts";
import { containerRequest, resourcesRequest, sandboxRequest } from "./requests.ts";
import { RunningContainers } from "./running-containers.ts";
import { readRuntimeFacts, type RuntimeFacts } from "./runtime-facts.ts";
import { isRunning, stopContainer } from "./stop-signal.ts";
import { execute } from "./streams/commands.ts";
import { connectToPort } from "./streams/port-forward.ts";
import { runRemoteCommand, wantedStreams } from "./streams/remote-command.ts";

export interface CriRuntimeOptions extends NodeLabels, NetworkOptions {
  /** `unix:///PATH` or a path. */
  readonly endpoint: string;
  /** Gets `pods/` and `containers/`; usually /var/log. */
  readonly logDir: string;
  readonly logLimits?: LogLimits | undefined;
  /** Of each call to the runtime; default 2 minutes. */
  readonly timeoutMs?: number | undefined;
}

/** `Version` is the health check. */
const versionTimeoutMs = 10_000;
/** Not every runtime has an event stream, so changes are found by listing, as Kubernetes' kubelet does. */
const relistMs = 1_000;

/** @throws Error if the runtime does not respond */
export async function createCriRuntime(options: CriRuntimeOptions): Promise<NodeRuntime> {
  const connection = new Connection(options.endpoint, options.timeoutMs);
  try {
    const { name } = await connection.call(cri.version, {}, { timeoutMs: versionTimeoutMs });
    return new CriRuntime(name, connection, options);
  } catch (cause) {
    connection.close();
    const remedy = "start containerd with its CRI plugin enabled, or CRI-O, or set --container-runtime-endpoint";
    throw new Error(`no CRI v1 runtime at ${options.endpoint} (${(cause as Error).message}); ${remedy}`, { cause });
  }
}

class CriRuntime implements NodeRuntime {
  readonly scheme: string;
  readonly #connection: Connection;
  readonly #options: CriRuntimeOptions;
  readonly #images: Images;
  readonly #logs: LogFiles;
  readonly #store: PodStore;
  readonly #running: RunningContainers;
  #facts: RuntimeFacts | undefined;
  #podCidr: string | undefined;
  #listKeeper: ReturnType<typeof builtInListKeeper> | undefined;
  /** Undefined until the first pod needs it, and after a failure. */
  #network: Promise<void> | undefined;

  constructor(scheme: string, connection: Connection, options: CriRuntimeOptions) {
    this.scheme = scheme;
    this.#connection = connection;
    this.#options = options;
    this.#images = new Images(connection, scheme === "cri-o");
    this.#logs = new LogFiles(options.logDir);
    this.#store = new PodStore(connection, options, this.#logs);
    this.#running = new RunningContainers(connection, options);
  }

  get imageStore(): ImageStore {
    return this.#images;
  }

  async version(): Promise<string> {
    const timeoutMs = Math.min(versionTimeoutMs, this.#connection.timeoutMs);
    try {
      return (await this.#connection.call(cri.version, {}, { timeoutMs })).version.replace(/^v/, "");
    } catch (error) {
      // It may come back in another version or with another configuration.
      [this.#facts, this.#network] = [undefined, undefined];
      throw error;
    }
  }

  async features(): Promise<RuntimeFeatures> {
    return (await this.#runtimeFacts()).features;
  }

  async reloadFeatures(): Promise<void> {
    this.#facts = await readRuntimeFacts(this.#connection);
  }

  setPodCidr(podCidr: string): void {
    if (podCidr !== this.#podCidr) [this.#podCidr, this.#network] = [podCidr, undefined];
  }

  async createSandbox(config: SandboxConfig): Promise<Sandbox> {
    const { pod } = config;
    const logDirectory = this.#logs.podDirectory(pod);
    const [newest] = await this.#store.sandboxes(pod.uid);
    const sequence = (newest?.metadata?.attempt ?? -1) + 1;
    const request = sandboxRequest(this.#options, config, { sequence, logDirectory });
    try {
      if (!config.hostNetwork) await (this.#network ??= this.#configureNetwork(pod.name));
      const { id } = await this.#connection.call(cri.runSandbox, { config: request, handler: config.runtimeHandler });
      return sandboxRecord(await this.#store.sandboxStatus(id));
    } catch (error) {
      this.#network = undefined;
      this.#images.noteSandboxFailure(error);
      throw error;
    }
  }

  removeSandbox(id: string): Promise<void> {
    return this.#store.retireSandbox(id);
  }

  async createContainer({ id: sandboxId, pod }: Sandbox, config: ContainerConfig): Promise<string> {
    const [status, image] = await Promise.all([this.#store.sandboxStatus(sandboxId), this.imageInfo(config.image)]);
    if (image === undefined) throw new Error(`image ${config.image} is not present`);
    const sandbox = storedConfig(status);
    if (config.stopSignal !== undefined && sandbox.runtimeHandler !== undefined) {
      throw new Error(
        "lifecycle.stopSignal is not supported together with runtimeClassName; set STOPSIGNAL in the image",
      );
    }
    const { cgroupV2 } = await this.#runtimeFacts();
    const request = containerRequest(this.#options, sandbox, config, { imageId: image.id, cgroupV2 });
    const placement = { sequence: status.metadata?.attempt ?? 0, logDirectory: this.#logs.podDirectory(pod) };
    // An ephemeral container can be the pod's first privileged one.
    const privileged = sandbox.privileged === true || config.security.privileged;
    const current = { ...sandbox, annotations: status.annotations, privileged };
    const sandboxConfig = sandboxRequest(this.#options, current, placement);
    await this.#logs.prepare(pod, config.name);
    if (this.scheme === "containerd") await raiseOpenFiles(this.#connection, sandboxId);
    const { id } = await this.#connection.call(cri.createContainer, { sandboxId, config: request, sandboxConfig });
    await this.#logs.link(pod, { id, name: config.name, logPath: request.logPath ?? "" });
    return id;
  }

  async startContainer(id: string): Promise<void> {
    await this.#connection.call(cri.startContainer, { id });
  }

  stopContainer(id: string, graceSeconds: number): Promise<void> {
    return stopContainer(this.#connection, id, graceSeconds);
  }

  async updateContainer(id: string, resources: ContainerResources): Promise<void> {
    await this.#connection.call(cri.updateContainer, { id, linux: resourcesRequest(resources) });
  }

  removeContainer(id: string): Promise<void> {
    return this.#store.removeContainer(id);
  }

  getPod(uid: string): Promise<PodRecord | undefined> {
    return this.#store.getPod(uid);
  }

  listPods(): Promise<readonly ListedPod[]> {
    return this.#store.listPods();
  }

  subscribe(changed: (podUid: string) => void, signal: AbortSignal): void {
    void this.#followChanges(changed, signal);
  }

  async logs(id: string, options: LogOptions): Promise<Readable> {
    const { logPath } = await this.#store.containerStatus(id);
    return logStream(logPath, options, () => isRunning(this.#connection, id));
  }

  exec(id: string, command: readonly string[], timeoutMs: number, signal?: AbortSignal): Promise<ExecResult> {
    return execute(this.#connection, id, { command, timeoutMs, signal });
  }

  async runCommand(
    id: string,
    { command, tty }: { readonly command: readonly string[]; readonly tty: boolean },
    streams: ContainerStreams,
  ): Promise<CommandEnd> {
    const { url } = await this.#connection.call(cri.exec, { id, command, ...wantedStreams(streams, tty) });
    return runRemoteCommand(url, tty, streams);
  }

  async attach(id: string, streams: ContainerStreams): Promise<CommandEnd> {
    const { status, info } = await this.#connection.call(cri.containerStatus, { id, verbose: true });
    const tty = status?.annotations[annotationNames.tty] === "true";
    const { pid } = JSON.parse(info["info"] ?? "{}") as { readonly pid?: number };
    const { url } = await this.#connection.call(cri.attach, { id, ...wantedStreams(streams, tty) });
    return runRemoteCommand(
      url,
      tty,
      keepingLastOutput(streams, () => pid),
    );
  }

  connect(sandboxId: string, port: number, signal: AbortSignal): Promise<Duplex> {
    return connectToPort(this.#connection, sandboxId, port, signal);
  }

  usage(): Promise<readonly ContainerUsage[]> {
    return this.#running.usage();
  }

  processes(): Promise<readonly ContainerProcess[]> {
    return this.#running.processes();
  }

  /** The runtime measures writable layers periodically, so this can be some seconds old. */
  async diskUsageBytes(id: string): Promise<number> {
    const { logPath } = await this.#store.containerStatus(id);
    const response = await unlessMissing(this.#connection.call(cri.containerStats, { id }));
    return (
      (response?.stats?.writableLayer?.usedBytes?.value ?? 0) +
      (await logSizeBytes(logPath, { platform: systemPlatform }))
    );
  }

  async imageId(image: string): Promise<string | undefined> {
    return (await this.imageInfo(image))?.id;
  }

  imageInfo(image: string): Promise<ImageInfo | undefined> {
    return this.#images.info(image);
  }

  pullImage(image: string, options: PullOptions = {}): Promise<string> {
    return this.#images.pull(image, options);
  }

  removeImage(image: string): Promise<boolean> {
    return this.#images.remove(image);
  }

  extractImage({ image, directory }: { image: string; directory: string }): Promise<void> {
    return this.#images.extract(image, directory);
  }

  async collectGarbage(): Promise<void> {
    await Promise.all([this.#store.collectGarbage(), this.#running.rotateLogs(this.#options.logLimits)]);
  }

  async repairNetworkList(): Promise<void> {
    const podCidr = this.#podCidr;
    if (podCidr === undefined || this.#options.cniConfDir !== undefined) return;
    this.#listKeeper ??= builtInListKeeper(this.#options);
    await this.#listKeeper((await this.#runtimeFacts()).cniConfDir, podCidr);
  }

  repairLogs(): Promise<void> {
    return this.#running.repairLogs(this.#logs);
  }

  async close(): Promise<void> {
    this.#connection.close();
  }

  async #runtimeFacts(): Promise<RuntimeFacts> {
    return (this.#facts ??= await readRuntimeFacts(this.#connection));
  }

  async #configureNetwork(podName: string): Promise<void> {
    const podCidr = this.#podCidr;
    if (podCidr === undefined) throw new Error(`sandbox of pod ${podName}: the node has no podCIDR yet`);
    const { cniConfDir: confDir } = await this.#runtimeFacts();
    await configureNetwork(this.#connection, this.#options, { confDir, podCidr });
  }

  async #followChanges(changed: (podUid: string) => void, signal: AbortSignal): Promise<void> {
    let known = new Map<string, string>();
    while (!signal.aborted) {
      // While the runtime is down, the node's status says so.
      const pods = await this.listPods().catch(() => undefined);
      if (pods !== undefined) {
        const previous = known;
        known = new Map(pods.map(({ pod, fingerprint }) => [pod.uid, fingerprint]));
        for (const uid of new Set([...previous.keys(), ...known.keys()])) {
          if (previous.get(uid) !== known.get(uid)) changed(uid);
        }
      }
      await delay(relistMs, undefined, { signal }).catch(() => undefined);
    }
  }
}
