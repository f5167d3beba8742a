// `triarch up` as a provisioner: it prepares the machine, cluster.json and the network, and starts the supervisor. The
// reconciler there starts the hosts.
import {
  clusterPaths,
  ensureCredentials,
  withStoreStates,
  hostPorts,
  localTopology,
  localWireGuardError,
  mergeSettings,
  usesWireGuard,
  newClusterSettings,
  newClusterSpec,
  requireDataDirectory,
  requireFiles,
  requireValidFlags,
  requireFreePorts,
  withPackedRegistryFile,
  writeClusterSpec,
  type ClusterPaths,
  type ClusterSpec,
  type Runtime,
} from "@triarch/host-files";
import { withClusterFlags, type Settings } from "@triarch/plans";
import { OperationError, type Progress } from "@triarch/reporting";
import type { Platform, WithPlatform } from "@triarch/platform";
import { startSupervisor, SupervisorClient, type SupervisorHandle } from "@triarch/supervisor";
import { requireAgentsReachServers } from "./host-firewall.ts";
import { bridgeName, bridgesPresent, setUpNetwork, tearDownNetwork } from "./host-network.ts";
import type { LocalPlan } from "./local-supervisor.ts";
import { prepareMachine, startAgentRuntimes } from "./machine.ts";
import { takeDown } from "./take-down.ts";
import { waitUntilUp } from "./wait-until-up.ts";

export interface LocalClusterOptions {
  readonly dataDir: string;
  readonly masters?: number;
  readonly workers?: number;
  readonly runtime?: Runtime;
  readonly basePort?: number;
  readonly settings: Settings;
  readonly systemPackages: boolean;
  readonly example: boolean;
  readonly logLevel: string | undefined;
}

export interface RunningCluster extends SupervisorHandle {
  readonly paths: ClusterPaths;
}

const defaults = { masters: 3, workers: 2, basePort: 6443 } as const;

/** @returns undefined if it is running already. A cluster that does not come up is stopped again, and its data stays. */
export async function startLocalCluster(
  options: LocalClusterOptions,
  progress: Progress,
  signal: AbortSignal,
  { platform }: WithPlatform,
): Promise<RunningCluster | undefined> {
  const spec = await provision(platform, options, progress);
  if (spec === undefined) return undefined;
  const paths = clusterPaths(options.dataDir);
  const startedAtMs = platform.clock.nowMs();
  const plan: LocalPlan = { dataDir: paths.root, logLevel: options.logLevel };
  const handle = await startSupervisor(paths, plan, { onLine: (line) => progress.note(line) }, { platform });
  const stop = async (): Promise<void> => {
    await handle.stop();
    await takeDown(spec, paths, { platform });
  };
  try {
    await waitUntilUp(platform, { spec, paths, progress, signal, startedAtMs }, options.example);
  } catch (error) {
    progress.note("stopping the cluster; the data stays");
    await stop();
    throw error;
  }
  return { ...handle, paths, stop };
}

async function provision(
  platform: Platform,
  options: LocalClusterOptions,
  progress: Progress,
): Promise<ClusterSpec | undefined> {
  const paths = clusterPaths(options.dataDir);
  const directory = await requireDataDirectory(options.dataDir, ["local", "empty"], { platform });
  const known = directory.kind === "local" ? directory.spec : undefined;
  const given = withClusterFlags(options.settings, known?.sharedSettings?.shared);
  const settings = mergeSettings(known && (known.settings ?? {}), { ...(!known && newClusterSettings), ...given });
  // A restored backup may have that setting. The nodes then route as with auto.
  if (usesWireGuard(given)) throw localWireGuardError();
  if (known !== undefined) requireSameShape(known, options);
  const supervisor = new SupervisorClient(paths, { platform });
  if ((await supervisor.status()) !== undefined) {
    if (given["private-registry"] !== undefined) await requireFiles(settings, { platform });
    const stored = await withPackedRegistryFile(platform, settings, paths.pki);
    if (JSON.stringify(stored) !== JSON.stringify(known?.settings ?? {})) {
      throw new OperationError("alreadyRunning", "the cluster is running with other settings", {
        remedy: "run `triarch down`, then repeat this command",
      });
    }
    return undefined;
  }
  await requireFiles(settings, { platform });
  await requireValidFlags(settings, { previous: known?.settings, machine: { hasWorker: true }, platform });
  if (await supervisor.hasLeftOvers())
    await progress.step("Stopping unsupervised processes", () => supervisor.shutDown());

  const runtime = await prepareMachine(
    platform,
    { wanted: options.runtime ?? known?.runtime, systemPackages: options.systemPackages, paths },
    progress,
  );
  if (known !== undefined && known.runtime !== runtime) {
    throw new OperationError(
      "hostCheckFailed",
      `the cluster in ${paths.root} has the ${known.runtime} runtime, which this machine cannot run now`,
    );
  }
  if (known?.runtime === "hollow" && options.runtime === undefined && platform.process.getuid?.() === 0) {
    progress.note(
      "this cluster was created with the hollow runtime, and keeps it. For real containers, pass another --data-dir, or first run `triarch down --delete-data`.",
    );
  }
  const base =
    known === undefined
      ? newClusterSpec({ ...defaults, ...definedShape(options), runtime }, { platform })
      : withStoreStates(known, paths, { platform });
  let spec = { ...base, settings };
  await requireFreePorts(hostPorts(spec), { platform });
  if (runtime !== "hollow") await requireNoOtherNetwork(platform, spec);
  await writeClusterSpec(paths, spec, { platform });
  // Only now, because a folder with keys and without cluster.json is not recognised.
  spec = { ...spec, settings: await withPackedRegistryFile(platform, settings, paths.pki) };
  if (spec.settings !== settings) await writeClusterSpec(paths, spec, { platform });

  const topology = localTopology(spec, paths);
  await progress.step("Certificates and configuration", () =>
    ensureCredentials(topology, platform.clock.nowMs(), { platform }),
  );
  if (runtime !== "hollow") {
    await progress.step(
      "Node networks",
      async () => {
        // Containers of a run that was killed would lose their network.
        await (known === undefined ? tearDownNetwork(platform, spec) : takeDown(known, paths, { platform }));
        await setUpNetwork(platform, spec);
        await requireAgentsReachServers(platform, spec, bridgeName(spec.clusterId)).catch(async (error: unknown) => {
          await tearDownNetwork(platform, spec);
          throw error;
        });
      },
      () => `bridge ${bridgeName(spec.clusterId)}, ${spec.workers.length} network namespaces`,
    );
  }
  if (runtime === "cri") await startAgentRuntimes(topology, progress);
  return spec;
}

function definedShape(options: LocalClusterOptions): { masters?: number; workers?: number; basePort?: number } {
  return {
    ...(options.masters === undefined ? {} : { masters: options.masters }),
    ...(options.workers === undefined ? {} : { workers: options.workers }),
    ...(options.basePort === undefined ? {} : { basePort: options.basePort }),
  };
}

/** An existing cluster keeps the topology that it was created with. */
function requireSameShape(spec: ClusterSpec, options: LocalClusterOptions): void {
  const shape: readonly (readonly [string, string | number | undefined, string | number])[] = [
    ["--masters", options.masters, spec.masters.length],
    ["--workers", options.workers, spec.workers.filter(({ pool }) => pool === undefined).length],
    ["--runtime", options.runtime, spec.runtime],
    ["--base-port", options.basePort, spec.balancedPort],
  ];
  for (const [flag, wanted, is] of shape) {
    if (wanted !== undefined && wanted !== is) {
      throw new OperationError(
        "usage",
        `${flag} ${wanted} does not fit the cluster in ${options.dataDir}, which has ${is}`,
        {
          remedy: "omit the flag, or create another cluster with another --data-dir",
        },
      );
    }
  }
}

/** The addresses of nodes and Services exist once per machine. */
async function requireNoOtherNetwork(platform: Platform, spec: ClusterSpec): Promise<void> {
  const others = (await bridgesPresent(platform)).filter((id) => id !== spec.clusterId);
  if (others.length === 0) return;
  throw new OperationError(
    "hostCheckFailed",
    `another triarch cluster with containers (${others.join(", ")}) uses this machine's node network`,
    {
      remedy: "only one at a time: stop it with `triarch down` and its --data-dir, or use --runtime hollow",
    },
  );
}
