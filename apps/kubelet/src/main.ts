// kubelet: one process per node, inside the node's network namespace (Docker) or anywhere (hollow).
import type { Taint } from "@triarch/apimachinery";
import { componentCommand, runComponent, type Component, type ComponentFlags } from "@triarch/component";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { systemClock } from "@triarch/base";
import { dockerClient, ensureLocalImage, localImage } from "@triarch/machine";
import { createDockerRuntime } from "@triarch/runtime-docker";
import { createHollowRuntime } from "@triarch/runtime-hollow";
import type { ContainerRuntime } from "@triarch/cri";
import { runKubelet } from "./kubelet.ts";
import { labelsFlag, taintsFlag } from "./node/registration-flags.ts";

interface Options extends ComponentFlags {
  readonly nodeLabels?: Record<string, string>;
  readonly registerWithTaints?: Taint[];
  readonly resolvConf?: string;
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
  .requiredOption("--node-ip <ip>", "address of this node; the log server listens there")
  .requiredOption("--kubeconfig <file>", "how to reach the API")
  .requiredOption("--data-dir <folder>", "volumes and network state of this node's pods")
  .requiredOption("--cluster-id <id>", "marks this cluster's containers")
  .requiredOption("--tls-cert <file>", "certificate of the log server")
  .requiredOption("--tls-key <file>", "its key")
  .requiredOption("--client-ca <file>", "CA that verifies clients of the log server")
  .option("--port <port>", "port of the log server", "10250")
  .option("--runtime <name>", "docker or hollow", "docker")
  .option("--max-pods <count>", "maximum number of pods", "110")
  .option("--pause-image <image>", "image of pod sandboxes; it needs a `sleep`", localImage)
  .option("--cni-plugin-dir <folder>", "where the CNI plugins are", "/usr/lib/cni")
  .option("--cluster-dns <ip>", "name server of pods; without it they use the node's")
  .option("--cluster-domain <domain>", "domain of Services", "cluster.local")
  .option("--status-period <seconds>", "time between node status heartbeats", "10")
  .option("--lease-period <seconds>", "time between renewals of the node's lease", "2")
  .option("--lease-duration <seconds>", "age at which the lease counts as expired", "8")
  .option("--resolv-conf <file>", "resolver file of pods that use the node's DNS (default: /etc/resolv.conf)")
  .option("--node-labels <list>", "labels of a new Node: KEY=VALUE,...", labelsFlag)
  .option("--register-with-taints <list>", "taints of a new Node: KEY[=VALUE]:EFFECT,...", taintsFlag);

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

async function makeRuntime(options: Options): Promise<ContainerRuntime> {
  const { nodeName, clusterId } = options;
  if (options.runtime === "hollow") return createHollowRuntime({ clock: systemClock, nodeName });
  if (options.runtime !== "docker") throw new Error(`--runtime ${options.runtime}: docker and hollow are known`);
  const docker = dockerClient();
  if (options.pauseImage === localImage) await ensureLocalImage(docker);
  return createDockerRuntime({
    clusterId,
    nodeName,
    docker,
    stateDir: join(options.dataDir, "cni"),
    cniPluginDir: options.cniPluginDir,
    pause: { image: options.pauseImage },
  });
}

await runComponent(command, run);
// Requests to the runtime that last (a grace period, a pull) don't hold the process.
process.exit();
