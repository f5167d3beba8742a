// Joins a supervisor, which knows only processes, to the reconciler of a machine.
import { releaseLease } from "@triarch/cluster-api";
import {
  certificateStates,
  observeStore,
  processesOf,
  SharedFiles,
  type HostProcess,
  type Topology,
} from "@triarch/host-files";
import { mayRunServer, typedSettings } from "@triarch/plans";
import { messageOf } from "@triarch/reporting";
import type { Platform, WithPlatform } from "@triarch/platform";
import { Supervisor, type ProcessSpec, type SupervisorOptions } from "@triarch/supervisor";
import { type Logger } from "@triarch/telemetry";
import { ClusterObjects } from "../controllers/cluster-objects.ts";
import { systemPorts } from "../controllers/system/system-ports.ts";
import type { Machine } from "../machine/machine.ts";
import { NotifierProcess } from "../notify/notifier-process.ts";
import { problemCounter } from "../notify/problem-counts.ts";
import { Reconciler } from "./reconciler.ts";

export interface SuperviseOptions {
  readonly logger: Logger;
  readonly machine: Machine;
  /** Runs no other component, and leaves the Cluster and Host objects alone. */
  readonly serversOnly?: boolean | undefined;
  /** Further requests of the control socket. */
  readonly requests?: SupervisorOptions["requests"];
  readonly aroundServerStop?: SupervisorOptions["aroundServerStop"];
  readonly lasting?: SupervisorOptions["lasting"];
}

export interface Supervised {
  readonly supervisor: Supervisor;
  readonly reconciler: Reconciler;
  readonly files: SharedFiles;
  readonly notifier: NotifierProcess;
  readonly objects: ClusterObjects | undefined;
}

/** Starts nothing. */
export function supervise(options: SuperviseOptions, { platform }: WithPlatform): Supervised {
  const logger = options.logger;
  const { machine, serversOnly = false, requests, aroundServerStop, lasting } = options;
  const supervisor: Supervisor = new Supervisor(
    {
      paths: machine.topology.paths,
      logger,
      logSizeBytesMax: () => typedSettings(machine.topology.settings).logMaxSize * 1024 * 1024,
      aroundServerStop,
      lasting,
      obstacle: (spec) => storeObstacle(platform, machine, spec),
      candidateExited: ({ name }, lease) => {
        releaseLease(machine.topology, lease, supervisor.signal, { platform }).then(
          (released) =>
            released &&
            logger.info({ lease: lease.name, process: name }, `released Lease ${lease.name}, which ${name} held`),
          (error: unknown) =>
            logger.warn(
              { lease: lease.name, process: name, error },
              `cannot release Lease ${lease.name}; it will expire: ${messageOf(error)}`,
            ),
        );
      },
      requests: {
        refresh: async () => void (await reconciler.pass()),
        rotate: () => reconciler.rotate(),
        hosts: async () => [...reconciler.reports.values()],
        notifier: (body) => notifier.forward(body),
        problems: problemCounter(platform, machine.topology.paths),
        ...requests,
      },
      gauges: [
        {
          name: "supervisor_certificate_expiration_timestamp_seconds",
          help: "When each certificate of this machine expires; 0 if it is unreadable",
          label: "name",
          read: async () =>
            (await certificateStates(machine.topology, platform.clock.nowMs(), { platform })).map(
              ({ name, expiresAtMs }) => [name, expiresAtMs / 1000],
            ),
        },
      ],
    },
    { platform },
  );
  const notifier: NotifierProcess = new NotifierProcess(platform, machine, supervisor);
  const files = new SharedFiles(machine.topology.paths.pki, { platform });
  const objects =
    machine.topology.servers.length > 0 && !serversOnly
      ? new ClusterObjects({ machine, ports: systemPorts(platform, machine), signal: supervisor.signal, logger })
      : undefined;
  let cached: { readonly topology: Topology; readonly processes: readonly HostProcess[] } | undefined;
  const processes = (): readonly HostProcess[] => {
    const { topology } = machine;
    if (cached?.topology !== topology) {
      cached = {
        topology,
        processes: serversOnly ? scratchProcesses(platform, topology) : processesOf(topology, { platform }),
      };
    }
    return cached.processes;
  };
  const parts = { machine, supervisor, processes, files, objects, logger };
  const reconciler = new Reconciler({ ...parts, notifier: serversOnly ? undefined : notifier }, { platform });
  return { supervisor, reconciler, files, notifier, objects };
}

/** A server that exits is restarted before the next pass, and would create an empty store if its own has just gone. */
function storeObstacle(platform: Platform, { topology, hosts }: Machine, spec: ProcessSpec): string | undefined {
  const server = topology.servers.find(({ process }) => process === spec.name);
  const desired = hosts.find(({ name }) => name === server?.name);
  if (server === undefined || desired === undefined) return undefined;
  try {
    return mayRunServer(desired, observeStore(server.dataDir, { platform }))
      ? undefined
      : "its store is missing or superseded";
  } catch (error) {
    return messageOf(error);
  }
}

/** Only an administrator reads a scratch copy. It applies no manifests, and needs none of the files that webhooks name. */
function scratchProcesses(platform: Platform, topology: Topology): readonly HostProcess[] {
  const kept = Object.entries(topology.settings).filter(
    ([name]) => !/authentication|authorization|admission|manifests/.test(name),
  );
  return processesOf({ ...topology, settings: Object.fromEntries(kept), isScratch: true }, { platform }).filter(
    ({ group }) => group === "apiserver",
  );
}
