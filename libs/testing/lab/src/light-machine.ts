// A machine that is a network namespace and a host name, and has no init system.
// By default it shares the outer machine's files and its Docker Engine.
import { spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { mkdir } from "node:fs/promises";
import { basename, join } from "node:path";
import { commandPath, findCniPluginDir, localPauseImage } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import { firstLineOf } from "./first-line.ts";
import type { Runtime } from "./images.ts";
import { isRunning, Machine, type Identity } from "./machine.ts";
import { addNamespace, type NetworkNamespace } from "./namespace.ts";
import type { SubnetAttachment } from "./networks.ts";
import { scriptFile } from "./scripts.ts";

export interface LightShape {
  /** Unique in the lab. */
  readonly name: string;
  /** In one of the two subnets. */
  readonly address: string;
  /** Its own /etc, /opt, /run, /var/lib and /var/log, to which a network provider's DaemonSet writes. */
  readonly hasOwnFiles?: boolean;
  /** Its own, at the standard paths. It implies `hasOwnFiles`. */
  readonly runtime?: Runtime;
  /** For that runtime: archives as `docker save` writes them. */
  readonly images?: readonly string[];
}

interface Parts {
  readonly folder: string;
  readonly network: NetworkNamespace;
  readonly enterFiles: readonly string[];
  readonly resources: AsyncDisposableStack;
}

const patienceMs = 120_000;

/** Its folders for CNI are containerd's defaults. */
const containerdConfig = `version = 2
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "docker.io/${localPauseImage}"
restrict_oom_score_adj = true
`;

const runtimeScripts = {
  docker: {
    start: "exec dockerd --bridge=none --iptables=false --shutdown-timeout=2",
    probe: "docker version",
    load: "docker load --input",
  },
  containerd: {
    start: `mkdir -p /opt/cni/bin; cp "$0"/* /opt/cni/bin; echo "$1" > /run/containerd.toml
      exec containerd --config /run/containerd.toml`,
    probe: "ctr version",
    load: "ctr --namespace k8s.io images import",
  },
} as const;

export class LightMachine extends Machine {
  /** For the test's files too. */
  readonly folder: string;
  /** Its network alone, with the outer machine's files and host name. */
  readonly network: NetworkNamespace;
  /** What a test adds is disposed with the lab, while the machine's runtime still runs. */
  readonly resources: AsyncDisposableStack;
  readonly isOn = true;
  readonly #enterFiles: readonly string[];

  private constructor(identity: Identity, { folder, network, enterFiles, resources }: Parts) {
    super(identity);
    this.folder = folder;
    this.network = network;
    this.#enterFiles = enterFiles;
    this.resources = resources;
  }

  static async start(
    identity: Identity & { readonly attachment: SubnetAttachment },
    { name, runtime, images = [], hasOwnFiles = false }: LightShape,
    { labFolder, resources }: { readonly labFolder: string; readonly resources: AsyncDisposableStack },
  ): Promise<LightMachine> {
    const [folder, namespace] = [join(labFolder, name), `${basename(labFolder)}-${name}`];
    await mkdir(folder);
    const network = await addNamespace(namespace, resources);
    const enterFiles = hasOwnFiles || runtime !== undefined ? await mountOwnFiles(folder, resources) : [];
    const machine = new LightMachine(identity, { folder, network, enterFiles, resources });
    await machine.createLinks(namespace);
    await network.run(identity.attachment.script);
    if (runtime !== undefined) await machine.#startRuntime(runtime, images);
    return machine;
  }

  get enter(): string[] {
    const named = ["unshare", "--uts", "sh", "-c", 'hostname "$0" && exec "$@"', this.name];
    return [...this.network.enter, ...named, ...this.#enterFiles, "env"];
  }

  async #startRuntime(runtime: Runtime, images: readonly string[]): Promise<void> {
    const { start, probe, load } = runtimeScripts[runtime];
    const script = ["sh", "-ec", start, findCniPluginDir({ platform }), containerdConfig];
    this.resources.adopt(
      spawn("env", [...this.network.enter, ...this.#enterFiles, ...script], { stdio: "ignore" }),
      stop,
    );
    await this.run(`until ${probe}; do sleep 0.5; done`, { timeoutMs: patienceMs });
    for (const ARCHIVE of images) await this.run(`${load} "$ARCHIVE"`, { env: { ARCHIVE }, timeoutMs: patienceMs });
  }
}

/** @returns the command prefix that sees them */
async function mountOwnFiles(folder: string, resources: AsyncDisposableStack): Promise<string[]> {
  const holder = resources.adopt(spawn("unshare", ["--mount", scriptFile("own-files")], { cwd: folder }), stop);
  const pid = await firstLineOf(holder, `the mounts in ${folder}`);
  return ["nsenter", `--mount=/proc/${pid}/ns/mnt`, "env", "-u", "DOCKER_HOST", `PATH=${commandPath({ platform })}`];
}

/** @throws Error if it has to be killed */
async function stop(child: ChildProcess): Promise<void> {
  if (!isRunning(child) || !child.kill("SIGTERM")) return;
  await once(child, "exit", { signal: AbortSignal.timeout(patienceMs) }).catch((cause: unknown) => {
    child.kill("SIGKILL");
    throw new Error(`${child.spawnargs.join(" ")} did not exit after SIGTERM`, { cause });
  });
}
