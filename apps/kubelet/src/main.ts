// kubelet: one process per node, inside the node's network namespace unless its containers are simulated.
import { runComponent, type Component } from "@triarch/client";
import { systemPlatform, type Platform } from "@triarch/platform";
import { manageThreadMemory } from "@triarch/telemetry";
import { completeFlags, kubeletCommand, type Options } from "./flags.ts";
import { settingsOfFlags } from "./setting-flags.ts";
import type { ProviderConfig } from "./images/providers/provider-config.ts";
import { runKubelet } from "./kubelet.ts";
import { markRootDir } from "./node/root-dir-marker.ts";
import { createNetworkCheck, createRuntime, logDirOf } from "./runtime-choice.ts";
import { stopAllPods } from "./stop-all-pods.ts";

/** The reader of the configuration is loaded only if there is one. */
async function credentialProvidersOf(platform: Platform, options: Options): Promise<readonly ProviderConfig[]> {
  const { imageCredentialProviderConfig: config = "", imageCredentialProviderBinDir: binDir = "" } = options;
  if (config === "" && binDir === "") return [];
  if (config === "" || binDir === "")
    throw new Error("--image-credential-provider-config and --image-credential-provider-bin-dir need each other");
  return (await import("./images/providers/provider-config.ts")).loadProviders(platform, { config, binDir });
}

async function run(options: Options, { platform, logger, rng, registry, signal, connect }: Component): Promise<void> {
  const [cert, key, clientCa] = await Promise.all(
    [options.tlsCert, options.tlsKey, options.clientCa].map((file) => platform.files.readFile(file)),
  );
  if (cert === undefined || key === undefined || clientCa === undefined)
    throw new Error("certificate files are missing");
  const credentialProviders = await credentialProvidersOf(platform, options);
  const runtime = await createRuntime(
    platform,
    options,
    (message) => logger.warn({}, message),
    ({ namespace, name, uid }, isRunning) =>
      logger.info({ pod: `${namespace}/${name}`, uid }, `${isRunning ? "started" : "stopped"} a hollow container`),
  );
  const client = await connect(options.kubeconfig);
  logger.info({ node: options.nodeName, runtime: options.runtime }, "starting the kubelet");
  await using resources = new AsyncDisposableStack();
  if (options.csiRootDir !== undefined) resources.use(markRootDir(platform, options.csiRootDir, logger));
  await runKubelet(
    platform,
    {
      client,
      runtime,
      checkNetwork: await createNetworkCheck(options),
      clock: platform.clock,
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
      logDir: logDirOf(options),
      credentialProviders,
      privateRegistry: options.privateRegistry,
      imagesDir: options.imagesDir,
      statusImagesMax: options.nodeStatusMaxImages,
      podManifestPath: options.podManifestPath,
      allowedUnsafeSysctls: options.allowedUnsafeSysctls?.split(","),
      reservedPorts: options.reservedPorts,
      vxlanPort: options.vxlanPort,
      systemReserved: options.systemReserved,
      kubeReserved: options.kubeReserved,
      podPidsMax: (options.podMaxPids ?? 0) > 0 ? options.podMaxPids : undefined,
      evictionThresholds: options.evictionHard,
      housekeeping: options,
      pressureTransitionMs: options.evictionPressureTransitionPeriod,
      housekeepingMs: options.housekeepingInterval,
      csiRootDir: options.csiRootDir,
      guardDir: options.guardDir,
      proxyStateDir: options.proxyStateDir,
      devicePluginDir: options.devicePluginDir,
      shutdownGraceMs: options.shutdownGracePeriod,
      criticalShutdownGraceMs: options.shutdownGracePeriodCriticalPods,
      settings: settingsOfFlags(options),
      localStoragePath: options.defaultLocalStoragePath,
      volumeSubfolder: `triarch-${options.clusterId}-${options.nodeName}`,
      labels: options.nodeLabels,
      taints: options.registerWithTaints,
      cloudProvider: options.cloudProvider,
      providerId: options.providerId || undefined,
      tlsFiles: { certificateFile: options.tlsCert, keyFile: options.tlsKey, clientCaFile: options.clientCa },
      dns: {
        resolvConf: options.resolvConf,
        domain: options.clusterDomain,
        ...(options.clusterDns === undefined ? {} : { address: options.clusterDns }),
      },
      statusPeriodMs: options.nodeStatusUpdateFrequency ?? options.statusPeriod * 1000,
      leasePeriodMs: options.leasePeriod * 1000,
      leaseDurationSeconds: Math.ceil(options.leaseDuration),
    },
    signal,
  );
  logger.info({}, "stopped the kubelet");
}

export async function main(platform: Platform): Promise<void> {
  const command = kubeletCommand(platform);
  const start = async (_given: Options, component: Component): Promise<void> => {
    for (const warning of await completeFlags(platform, command)) component.logger.warn({}, warning);
    const options = command.opts<Options>();
    if (options.stopPods !== true) return run(options, component);
    await stopAllPods(await createRuntime(platform, options), component.logger);
  };
  await runComponent(command, start, {
    platform,
    validate: async ({ readsFiles }) => {
      await completeFlags(platform, command, readsFiles);
    },
  });
  // A long call to the runtime, such as a stop with a grace period, must not keep the process alive.
  platform.process.exit();
}

if (import.meta.main) {
  manageThreadMemory();
  await main(systemPlatform);
}
