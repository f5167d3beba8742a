// Leader election for a component program, with Kubernetes' flags and defaults.
import { Option, type Command } from "commander";
import { Gauge } from "@triarch/telemetry";
import type { BalancedKubeClient } from "../kube-client.ts";
import { runLeaderElection, timingsOf } from "../leader-election/leader-election.ts";
import type { Fencing } from "../leader-election/fencing.ts";
import type { Component } from "./component.ts";
import { booleanFlag, durationFlag } from "./flags.ts";
import { Standby, type KeptCache } from "./standby.ts";

/** The flags that `addLeaderElectionFlags` declares. Durations are in milliseconds. */
export interface LeaderElectionFlags {
  readonly identity?: string;
  readonly leaderElect: boolean;
  readonly leaderElectLeaseDuration: number;
  readonly leaderElectRenewDeadline: number;
  readonly leaderElectRetryPeriod: number;
  readonly leaderElectResourceName: string;
  readonly leaderElectResourceNamespace: string;
  readonly leaderElectServer?: string;
}

/** Declares `--identity` and the `--leader-elect*` flags. */
export function addLeaderElectionFlags(command: Command): Command {
  const duration = (name: string, description: string, value: string): Option =>
    new Option(`--leader-elect-${name} <duration>`, description)
      .argParser(durationFlag)
      .default(durationFlag(value), value);
  return command
    .option("--identity <name>", "name in the leader election; a random suffix is added")
    .option("--leader-elect [boolean]", "act only while holding the Lease", booleanFlag, true)
    .addOption(duration("lease-duration", "how long a standby waits after the last renewal it saw", "15s"))
    .addOption(duration("renew-deadline", "how long the leader tries to renew before it exits", "10s"))
    .addOption(duration("retry-period", "interval between attempts to acquire or renew", "2s"))
    .addOption(new Option("--leader-elect-resource-lock <type>", "type of the lock object").choices(["leases"]))
    .option("--leader-elect-resource-name <name>", "name of the Lease", command.name())
    .option("--leader-elect-resource-namespace <name>", "namespace of the Lease", "kube-system")
    .option(
      "--leader-elect-server <url>",
      "the kubeconfig's server on this machine; writes are fenced, and a standby takes over early if it is lost",
    );
}

/** @throws Error if the durations contradict each other */
export function validateLeaderElectionFlags(flags: LeaderElectionFlags): void {
  if (!flags.leaderElect) return;
  timingsOf({
    leaseDurationMs: flags.leaderElectLeaseDuration,
    renewDeadlineMs: flags.leaderElectRenewDeadline,
    retryPeriodMs: flags.leaderElectRetryPeriod,
  });
}

/**
 * Runs `lead` while this process holds the Lease, and returns when the component is stopped. `lead` must write
 * only through the client that it is given, which carries the fencing token.
 * @param prepare is called when a takeover is likely
 * @param caches are kept while this process is the next to lead. `lead` takes them
 * @throws Error when leadership is lost: the process must exit, because its caches may be stale
 */
export async function runElected(
  component: Component,
  client: BalancedKubeClient,
  flags: LeaderElectionFlags,
  lead: (signal: AbortSignal, client: BalancedKubeClient) => Promise<void>,
  prepare?: () => void,
  caches: readonly KeptCache[] = [],
): Promise<void> {
  if (!flags.leaderElect) return lead(component.signal, client);
  const name = flags.leaderElectResourceName;
  const leading = new Gauge({
    name: "leader_election_master_status",
    help: "1 while this process holds the Lease, otherwise 0",
    labelNames: ["name"],
    registers: [component.registry],
  }).labels(name);
  leading.set(0);
  const fencing = flags.leaderElectServer === undefined ? undefined : fencingOf(client, flags.leaderElectServer);
  using standby = new Standby(component.platform.timers, caches, prepare);
  const outcome = await runLeaderElection(
    {
      client,
      name,
      namespace: flags.leaderElectResourceNamespace,
      identity: `${flags.identity ?? component.name}_${component.platform.random.uuid()}`,
      clock: component.clock,
      rng: component.rng,
      logger: component.logger,
      leaseDurationMs: flags.leaderElectLeaseDuration,
      renewDeadlineMs: flags.leaderElectRenewDeadline,
      retryPeriodMs: flags.leaderElectRetryPeriod,
      fencing,
      onHolderLost: () => standby.onHolderLost(),
      onSuccessor: (isSuccessor) => standby.onSuccessor(isSuccessor),
      lead: (signal) => {
        standby.onLeading();
        leading.set(1);
        return lead(signal, fencing?.client ?? client);
      },
    },
    component.signal,
    { platform: component.platform },
  );
  if (outcome === "lost") throw new Error(`leader election lost: could not renew Lease ${name}`);
}

function fencingOf(client: BalancedKubeClient, server: string): Fencing & { readonly client: BalancedKubeClient } {
  let token = "";
  return {
    server,
    client: client.fenced(() => token),
    onToken: (current) => (token = current),
    servers: () => client.servers(),
    onServerEvent: (handler) => client.onServerEvent(handler),
    onSuspicion: (handler) => client.onSuspicion?.(handler),
  };
}
