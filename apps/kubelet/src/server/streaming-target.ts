// Resolves exec, attach and port-forward requests to a container or sandbox, and passes the streams to the runtime.
import type { Duplex } from "node:stream";
import { BoundedMap } from "@triarch/base";
import type { ContainerRuntime } from "@triarch/cri";
import {
  type CommandRequest,
  type CommandStreams,
  type PortRequest,
  StreamRefused,
  type StreamingTarget,
} from "@triarch/streaming";
import { uidOf } from "../model/pod-containers.ts";
import type { PodManager } from "../pods/pod-manager.ts";

interface PodName {
  readonly namespace: string;
  readonly pod: string;
}

const knownSandboxesMax = 256;

export class PodStreams implements StreamingTarget {
  readonly #pods: Pick<PodManager, "find">;
  readonly #runtime: ContainerRuntime;
  /** By pod uid. Finding one takes several calls of the runtime. */
  readonly #knownSandboxes = new BoundedMap<string, string>(knownSandboxesMax);

  constructor(parts: { readonly pods: Pick<PodManager, "find">; readonly runtime: ContainerRuntime }) {
    this.#pods = parts.pods;
    this.#runtime = parts.runtime;
  }

  async checkCommand(request: CommandRequest): Promise<void> {
    await this.#container(request);
  }

  async checkPod(name: PodName): Promise<void> {
    await this.#sandbox(name);
  }

  async run(request: CommandRequest, streams: CommandStreams): Promise<{ readonly exitCode: number }> {
    const id = await this.#container(request);
    return request.kind === "exec" ? this.#runtime.runCommand(id, request, streams) : this.#runtime.attach(id, streams);
  }

  async connect(request: PortRequest, signal: AbortSignal): Promise<Duplex> {
    const known = this.#knownSandboxes.get(this.#uid(request)) ?? (await this.#sandbox(request));
    try {
      return await this.#runtime.connect(known, request.port, signal);
    } catch (error) {
      const current = await this.#sandbox(request);
      if (current === known) throw error;
      return this.#runtime.connect(current, request.port, signal);
    }
  }

  /** @returns the id of the running container. @throws StreamRefused */
  async #container({ container, ...name }: CommandRequest): Promise<string> {
    const record = await this.#runtime.getPod(this.#uid(name));
    const found = record?.containers.find((record) => record.name === container && record.state.kind === "running");
    if (found === undefined) throw new StreamRefused(404, `container not found ("${container}")`);
    return found.id;
  }

  /** @throws StreamRefused */
  async #sandbox(name: PodName): Promise<string> {
    const uid = this.#uid(name);
    const ready = (await this.#runtime.getPod(uid))?.sandboxes.find((sandbox) => sandbox.ready);
    if (ready === undefined) throw new StreamRefused(400, `unable to forward port because pod is not running`);
    this.#knownSandboxes.setNewest(uid, ready.id);
    return ready.id;
  }

  /** @throws StreamRefused */
  #uid({ namespace, pod }: PodName): string {
    const found = this.#pods.find(namespace, pod);
    if (found === undefined) throw new StreamRefused(404, "pod does not exist");
    return uidOf(found);
  }
}
