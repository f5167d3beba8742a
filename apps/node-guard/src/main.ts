// node-guard: holds a node's lease on its fenced pods, and kills them when it runs out. It is a process of its own, so that
// it outlives a kubelet or a supervisor that hangs or dies.
import { once } from "node:events";
import type { Command } from "commander";
import { componentPorts, guardNamespace, rosterName, type ConfigMap } from "@triarch/apimachinery";
import {
  type Component,
  componentCommand,
  type ComponentFlags,
  createInformer,
  durationFlag,
  portFlag,
  resourceRefs,
  runComponent,
} from "@triarch/client";
import { guardTimeouts, leaseMsOf, rosterOf } from "@triarch/failover";
import { lockProgramPages } from "@triarch/machine";
import { revokedFileBeside } from "@triarch/pki";
import { systemPlatform, type Platform } from "@triarch/platform";
import { manageHeap } from "@triarch/telemetry";
import { CachedFiles } from "./cached-files.ts";
import { Enforcer } from "./enforcer.ts";
import { GuardLease } from "./guard-lease.ts";
import { Guard } from "./guard.ts";
import { Listener } from "./listener.ts";
import { ShutdownQuery } from "./shutdown-query.ts";
import { callWitness, serveWitness, type WitnessFiles } from "./witness-port.ts";

interface Flags extends ComponentFlags, WitnessFiles {
  readonly kubeconfig: string;
  readonly nodeName: string;
  readonly nodeIp: string;
  readonly port: number;
  readonly stateDir: string;
  readonly nodeFailover: number;
  readonly watchdogDevice?: string;
}

function guardCommand(platform: Platform): Command {
  const description = "stops the pods that may move away from a node that has lost the cluster";
  return componentCommand({ name: "node-guard", description, healthPort: 0 }, { platform })
    .requiredOption("--kubeconfig <file>", "the kubelet's kubeconfig")
    .requiredOption("--node-name <name>", "name of the Node object")
    .requiredOption("--node-ip <ip>", "address at which the other guards reach this one")
    .requiredOption("--state-dir <folder>", "the kubelet's --guard-dir")
    .requiredOption("--node-failover <duration>", "how long the cluster waits for a silent node", durationFlag)
    .requiredOption("--tls-cert <file>", "the kubelet's serving certificate")
    .requiredOption("--tls-key <file>", "its key")
    .requiredOption("--client-cert <file>", "the kubelet's client certificate")
    .requiredOption("--client-key <file>", "its key")
    .requiredOption("--ca <file>", "CA of the other nodes' certificates")
    .option("--port <port>", "port for the other guards; 0 picks one", portFlag, componentPorts.guard)
    .option("--watchdog-device <file>", "resets the machine if this process cannot stop the pods; may be softdog");
}

/** The component's own platform reads files from `credentials`. */
interface Machine {
  readonly system: Platform;
  readonly credentials: CachedFiles;
  readonly lockPages: (platform: Platform) => Promise<void>;
}

async function run(flags: Flags, component: Component, { system, credentials, lockPages }: Machine): Promise<void> {
  const { platform, clock, rng, logger, signal } = component;
  const { nodeName, nodeIp: host, stateDir, watchdogDevice } = flags;
  const leaseMs = leaseMsOf(flags.nodeFailover);
  const timeouts = guardTimeouts(leaseMs);
  // It comes first: a lease that the previous guard held runs out whether or not the rest starts.
  await using enforcer = new Enforcer(system, { nodeName, leaseMs, stateDir, watchdogDevice, logger });
  using shutdown = new ShutdownQuery(system);
  for (const file of [flags.clientCert, flags.clientKey, revokedFileBeside(flags.ca)]) await credentials.load(file);
  // Its renewals find a failed server soon enough, and heartbeats would double its idle CPU time.
  const client = await component.connect(flags.kubeconfig, { heartbeats: false, probeIntervalMs: 3_500 });
  const select = { namespace: guardNamespace, fieldSelector: `metadata.name=${rosterName}` };
  const rosters = createInformer<ConfigMap>(
    { client, clock, rng, logger, ref: resourceRefs.configMaps, select },
    { platform },
  );
  const witnessOptions = { ...flags, timeoutMs: timeouts.callMs };
  using guard: Guard = new Guard(platform, {
    logger,
    enforcer,
    lease: new GuardLease(platform, { client, nodeName, timeoutMs: timeouts.apiMs }),
    call: (call) => callWitness(platform, witnessOptions, call),
    knockTimeoutMs: timeouts.knockMs,
    listener: () => listener.state,
  });
  await using listener = new Listener(platform, flags.port || componentPorts.guard, () =>
    serveWitness(platform, { ...witnessOptions, host, logger }, (caller, request) => guard.serve(caller, request)),
  );
  await listener.open();
  lockPages(system).catch((error: unknown) =>
    logger.warn({ error }, "cannot lock the guard's program in memory, so a disk that hangs may delay the guard"),
  );
  rosters.onChange(({ type, object }) => guard.follow(type === "deleted" ? undefined : rosterOf(object)));
  // The roster is still needed while the guard withdraws.
  const stopped = new AbortController();
  rosters.start(stopped.signal).catch(() => undefined);
  try {
    await Promise.race([guard.run(), signal.aborted || once(signal, "abort")]);
    await ((await shutdown.isMachineStopping()) ? guard.shutDown() : guard.withdraw());
  } finally {
    stopped.abort();
  }
}

/** @param lockPages acts on the real process, so a simulation has none */
export async function main(system: Platform, lockPages: Machine["lockPages"] = () => Promise.resolve()): Promise<void> {
  using credentials = new CachedFiles(system);
  const { platform } = credentials;
  const machine = { system, credentials, lockPages };
  await runComponent<Flags>(guardCommand(platform), (flags, component) => run(flags, component, machine), { platform });
  // Requests to an unreachable API must not delay the exit.
  platform.process.exit();
}

if (import.meta.main) {
  manageHeap();
  await main(systemPlatform, lockProgramPages);
}
