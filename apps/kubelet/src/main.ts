// kubelet: one process per node, inside the node's network namespace (Docker) or anywhere (hollow).
import type { Taint } from "@triarch/apimachinery";
import {
  componentCommand,
  durationFlag,
  portsFlag,
  runComponent,
  type Component,
  type ComponentFlags,
} from "@triarch/component";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { systemClock } from "@triarch/base";
import { dockerClient, ensureLocalImage, findCniPluginDir, localImage } from "@triarch/machine";
import { createDockerRuntime } from "@triarch/runtime-docker";
import { createHollowRuntime } from "@triarch/runtime-hollow";
import type { NodeRuntime } from "@triarch/cri";
import { runKubelet } from "./kubelet.ts";
import { labelsFlag, taintsFlag } from "./node/registration-flags.ts";
import { defaultThresholds, type Threshold } from "./resources/eviction-plan.ts";
import { reservedFlag, thresholdsFlag, type Reserved } from "./resources/resource-flags.ts";

interface Options extends ComponentFlags {
  readonly nodeLabels?: Record<string, string>;
  readonly registerWithTaints?: Taint[];
  readonly resolvConf?: string;
  readonly podManifestPath?: string;
  readonly cniConfDir?: string;
  readonly allowedUnsafeSysctls?: string;
  readonly reservedPorts?: readonly number[];
  readonly systemReserved?: Reserved;
  readonly evictionHard?: readonly Threshold[];
  readonly evictionPressureTransitionPeriod?: number;
  readonly housekeepingInterval?: number;
  readonly runtimeRequestTimeout?: number;
  readonly nodeName: string;
  readonly nodeIp: string;
  readonly port: string;
  readonly kubeconfig: string;
  readonly dataDir: string;
  readonly runtime: string;
  readonly clusterId: string;
  readonly tlsCert: string;
  readonly tlsKey: string;
  readonly clientCa: string;
  readonly maxPods: string;
  readonly pauseImage: string;
  readonly cniPluginDir: string;
  readonly clusterDns?: string;
  readonly clusterDomain: string;
  readonly statusPeriod: string;
  readonly leasePeriod: string;
  readonly leaseDuration: string;
}

const command = componentCommand({ name: "kubelet", description: "runs the pods of one node", healthPort: 10_248 })
  .requiredOption("--node-name <name>", "name of the Node object")
  .requiredOption("--node-ip <ip>", "address of this node; the kubelet API listens there")
  .requiredOption("--kubeconfig <file>", "how to reach the API")
  .requiredOption("--data-dir <folder>", "volumes and network state of this node's pods")
  .requiredOption("--cluster-id <id>", "marks this cluster's containers")
  .requiredOption("--tls-cert <file>", "certificate of the kubelet API")
  .requiredOption("--tls-key <file>", "its key")
  .requiredOption("--client-ca <file>", "CA that verifies clients of the kubelet API")
  .option("--port <port>", "port of the kubelet API", "10250")
  .option("--runtime <name>", "docker or hollow", "docker")
  .option("--max-pods <count>", "maximum number of pods", "110")
  .option("--pause-image <image>", "image of pod sandboxes; it needs a `sleep`", localImage)
  .option("--cni-plugin-dir <folder>", "where the CNI plugins are", findCniPluginDir())
  .option("--cluster-dns <ip>", "name server of pods; without it they use the node's")
  .option("--cluster-domain <domain>", "domain of Services", "cluster.local")
  .option("--status-period <seconds>", "time between node status heartbeats", "10")
  .option("--lease-period <seconds>", "time between renewals of the node's lease", "2")
  .option("--lease-duration <seconds>", "age at which the lease counts as expired", "8")
  .option("--resolv-conf <file>", "resolver file of pods that use the node's DNS (default: /etc/resolv.conf)")
  .option("--node-labels <list>", "labels of a new Node: KEY=VALUE,...", labelsFlag)
  .option("--register-with-taints <list>", "taints of a new Node: KEY[=VALUE]:EFFECT,...", taintsFlag)
  .option("--pod-manifest-path <folder>", "directory of static pod manifests")
  .option("--cni-conf-dir <folder>", "directory of a third-party CNI configuration, instead of the built-in network")
  .option("--allowed-unsafe-sysctls <list>", "sysctls that pods may set beyond the safe ones: NAME,PREFIX*,...")
  .option("--reserved-ports <list>", "TCP ports of the control plane, which no hostPort may take", portsFlag)
  .option("--system-reserved <list>", "not available to pods: cpu=500m,memory=1Gi,ephemeral-storage=5Gi", reservedFlag)
  .option("--eviction-hard <list>", `evict pods below these levels (default: ${defaultThresholds})`, thresholdsFlag)
  .option(
    "--eviction-pressure-transition-period <duration>",
    "how long pressure is reported (default: 5m)",
    durationFlag,
  )
  .option("--housekeeping-interval <duration>", "time between usage samples (default: 10s)", durationFlag)
  .option("--runtime-request-timeout <duration>", "timeout of each Docker call (default: 2m)", durationFlag);

async function run(options: Options, { logger, rng, registry, signal, connect }: Component): Promise<void> {
  const [cert, key, clientCa] = await Promise.all(
    [options.tlsCert, options.tlsKey, options.clientCa].map((file) => readFile(file)),
  );
  if (cert === undefined || key === undefined || clientCa === undefined)
    throw new Error("certificate files are missing");
  const runtime = await makeRuntime(options);
  const client = await connect(options.kubeconfig);
  await runKubelet(
    {
      client,
      runtime,
      clock: systemClock,
      rng,
      logger,
      nodeName: options.nodeName,
      nodeIp: options.nodeIp,
      port: Number(options.port),
      healthPort: options.healthPort,
      dataDir: options.dataDir,
      maxPods: Number(options.maxPods),
      tls: { cert, key, clientCa },
      registry,
      podManifestPath: options.podManifestPath,
      allowedUnsafeSysctls: options.allowedUnsafeSysctls?.split(","),
      reservedPorts: options.reservedPorts,
      systemReserved: options.systemReserved,
      evictionThresholds: options.evictionHard,
      pressureTransitionMs: options.evictionPressureTransitionPeriod,
      housekeepingMs: options.housekeepingInterval,
      labels: options.nodeLabels,
      taints: options.registerWithTaints,
      tlsFiles: { certificateFile: options.tlsCert, keyFile: options.tlsKey },
      dns: {
        resolvConf: options.resolvConf,
        domain: options.clusterDomain,
        ...(options.clusterDns === undefined ? {} : { address: options.clusterDns }),
      },
      statusPeriodMs: Number(options.statusPeriod) * 1000,
      leasePeriodMs: Number(options.leasePeriod) * 1000,
      leaseDurationSeconds: Number(options.leaseDuration),
    },
    signal,
  );
}

async function makeRuntime(options: Options): Promise<NodeRuntime> {
  const { nodeName, clusterId } = options;
  if (options.runtime === "hollow") return createHollowRuntime({ clock: systemClock, nodeName });
  if (options.runtime !== "docker") throw new Error(`--runtime ${options.runtime}: docker and hollow are known`);
  const docker = dockerClient();
  const runtime = createDockerRuntime({
    clusterId,
    nodeName,
    docker,
    stateDir: join(options.dataDir, "cni"),
    cniPluginDir: options.cniPluginDir,
    cniConfDir: options.cniConfDir,
    nodeIp: options.nodeIp,
    timeoutMs: options.runtimeRequestTimeout,
    pause: { image: options.pauseImage },
  });
  // This call has a timeout, so a hung engine is reported instead of blocking the start.
  await runtime.version();
  if (options.pauseImage === localImage) await ensureLocalImage(docker);
  else if ((await runtime.imageId(options.pauseImage)) === undefined) await runtime.pullImage(options.pauseImage);
  return runtime;
}

await runComponent(command, run);
// A long call to the runtime, such as a stop with a grace period, must not keep the process alive.
process.exit();
