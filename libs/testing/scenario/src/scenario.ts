// A scenario is data: a topology, and rounds of steps. The steps of a round overlap. After each round, the operator brings
// the cluster back to health, and every promise is checked.
import type { Chosen } from "./choices.ts";
import type { Script } from "./script/script.ts";

/** Every cluster also has three voters, an agent, a pool and a workload, and in one subnet a virtual IP. */
export const layoutChoices = {
  version: ["current", "current", "current", "released"],
  standby: [false, true],
  workers: [false, true],
  backups: ["default", "disk", "bucket"],
} as const;
/** These have a random sequence of their own, so a new one changes no seed's steps. */
export const settingChoices = {
  failover: [false, true, true, true],
  pace: ["real", "slow", "slow", "slow", "slow", "slow", "slow", "slow"],
} as const;
/** The simulation has only the first value of each. */
export const machineChoices = {
  network: ["subnet", "routed", "vpn"],
  firewall: ["none", "ufw", "firewalld"],
  runtime: ["hollow", "docker", "docker", "containerd"],
} as const;
export const topologyChoices = { ...layoutChoices, ...settingChoices, ...machineChoices };
export type Topology = Chosen<typeof topologyChoices>;

/** A workload with one pod and one claim. docs/internals/scenarios.md explains the values. */
export const writerChoices = {
  owner: ["statefulset", "recreate", "rolling", "job", "foreign", "none"],
  volume: ["shared", "shared", "shared", "local"],
  access: ["ReadWriteOnce", "ReadWriteOnce", "ReadWriteOnce", "ReadWriteOncePod", "ReadWriteMany"],
  hostPath: ["none", "none", "read-only", "writable"],
  tolerates: ["default", "default", "10s", "10s", "always"],
  grace: [5, 5, 0],
  inPlace: [false, false, false, true],
} as const;
export type WriterSpec = Chosen<typeof writerChoices>;

/** A workload with one pod, whose local volumes have standbys. */
export const databaseChoices = {
  owner: ["statefulset", "recreate"],
  access: ["ReadWriteOnce", "ReadWriteOnce", "ReadWriteOncePod"],
  claims: [1, 2],
  lag: ["15s", "15s", "60s"],
  promote: ["never", "3m"],
  writes: ["steady", "steady", "bursts"],
  files: ["small", "large"],
} as const;
export type DatabaseSpec = Chosen<typeof databaseChoices>;

export interface Step {
  readonly kind: string;
  readonly parameters: Chosen;
}

export interface Scenario {
  readonly topology: Topology;
  readonly writers: readonly WriterSpec[];
  readonly databases: readonly DatabaseSpec[];
  readonly rounds: readonly (readonly Step[])[];
  /** In place of the writers, the rounds and the usual hosts. It forms its own cluster. */
  readonly script?: Script;
}
