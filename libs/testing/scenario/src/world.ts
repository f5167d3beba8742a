// What a scenario needs from its surroundings. A world knows nothing of clusters: it has machines, a network, a bucket and
// a cloud provider, and it can break them.
import type { Clock, Timers } from "@triarch/base";

export interface World {
  readonly clock: Clock;
  readonly timers: Timers;
  /** The same absolute path on every machine. Commands run in it, and a machine's relative paths begin there. */
  readonly home: string;
  /** Unused, and in the machines' subnet. */
  readonly virtualIp: string;
  /** The value of `--providers-dir`. Its provider is named `cloud`. */
  readonly providersDir: string;
  readonly bucket: Bucket;
  /** The machine has a new address, and empty disks at `data` and `backup`. */
  addMachine(name: string, version: Version, pace: Pace): Promise<Machine>;
  serveProvider(respond: (call: ProviderCall) => Promise<string>): void;
  /** From a client that no accident affects. The server is not verified. @throws Error if there is no response */
  request(request: Request): Promise<Response>;
  /** Those of `ports` that accept the credentials. @throws Error if one is closed */
  portsServing(address: string, credentials: Credentials, ports: readonly Port[]): Promise<readonly Port[]>;
}

/** The last release, this checkout, and this checkout under the following version number. */
export type Version = "released" | "current" | "next";

/** Of the programs' heartbeats and probes. Only a simulated machine can slow them. */
export type Pace = "real" | "slow";

export type Undo = () => Promise<void>;

export type Fault =
  /** Its processes die, and it leaves the network. It returns with only its own address. */
  | { readonly kind: "power-cut" }
  | { readonly kind: "hang" }
  | { readonly kind: "partition" }
  | { readonly kind: "full-disk" }
  | { readonly kind: "unmounted-disk" }
  /** Every call at or below `path` waits. "/" means all disks, and also stops the container runtime from responding. */
  | { readonly kind: "stalled-disk"; readonly path: string }
  /** Its containers run on. */
  | { readonly kind: "hung-runtime" }
  /** Drops the packets of connections to that TCP port of this machine (`in`) or of the others (`out`). */
  | { readonly kind: "filtered-port"; readonly port: number; readonly direction: "in" | "out" }
  /** Only a simulated machine has it. No packet is lost. */
  | { readonly kind: "slow-link"; readonly roundTripSeconds: number }
  /** For processes that start from now on. */
  | { readonly kind: "wrong-clock"; readonly offsetSeconds: number };

export type HostProgram = "supervisor" | "kubelet" | "node-guard";

/** A period in which a container has run, and so could write. The times are of the world's monotonic clock. */
export interface Activity {
  readonly pod: string;
  readonly fromMs: number;
  /** The last moment at which it is known to have run. */
  readonly untilMs: number;
  /** "stopped" through the runtime, or "killed" or "suspended" by a signal. The lab reports "killed" as "stopped". */
  readonly state: "running" | "stopped" | "killed" | "suspended";
}

/** The files of each volume of a database, as text. Each write leaves another. */
export type DatabaseFiles = readonly string[];

export interface DatabaseWrite {
  /** After it. */
  readonly files: DatabaseFiles;
  /** When it was on the disk. Absent if its program has ended before that. */
  readonly acknowledgedAtMs?: number;
}

/** One run of a database's container. The times are of the world's monotonic clock. */
export interface DatabaseRun {
  readonly pod: string;
  readonly fromMs: number;
  readonly found: DatabaseFiles;
  readonly writes: readonly DatabaseWrite[];
}

/** With it, a hollow kubelet keeps pools and standbys, and a container whose command is `database` writes files. */
export interface Storage {
  /** The oldest first, also while the machine is off or cut off. */
  readonly runs: readonly DatabaseRun[];
  /** Before the host's first start. */
  install(): void;
  /** The names in the working folders that the machine's pools have for that PersistentVolume. */
  workOf(volume: string): readonly string[];
  /** Of a copy of one volume, as in `DatabaseFiles`. */
  filesIn(folder: string): string;
}

export interface Machine {
  readonly name: string;
  readonly address: string;
  /** A simulated machine has none. */
  readonly system?: OperatingSystem;
  /** Only a simulated machine has it. */
  readonly storage?: Storage;
  /** Starts `triarch ARGS`, with `data` as its data directory. */
  launch(args: readonly string[]): Process;
  /** Starts a server or an agent, as the machine's init system does. The process stands for one run of it. */
  startService(role: "server" | "agent", flags: readonly string[]): Process;
  /** triarch's processes. They stay down. */
  killAll(): Promise<void>;
  /** Sends SIGKILL to one process. @returns whether it was running */
  crash(program: HostProgram): Promise<boolean>;
  /** The oldest first, also while the machine is off or cut off. The lab sees only what runs at a call. */
  activities(): Promise<readonly Activity[]>;
  inject(fault: Fault): Promise<Undo>;
  /** As a package manager does; it restarts nothing. */
  install(version: Version): Promise<void>;
  /** The address that the machine, which is off, has from its next boot. It needs `network=subnet`. */
  setAddress(address: string): Promise<void>;
  addresses(): Promise<readonly string[]>;
  read(path: string): Promise<string>;
  write(path: string, content: string): Promise<void>;
  remove(path: string): Promise<void>;
  /** Copies a folder as it is at one moment. A `target` in the home folder is replaced, even if it is a disk. */
  copyTo(path: string, other: Machine, target: string): Promise<void>;
  destroy(): Promise<void>;
}

export type SystemService = "firewall" | "network" | "runtime";

export interface OperatingSystem {
  /** Starts bash in the home folder. It stops at the first command that fails. */
  shell(text: string, variables: Readonly<Record<string, string>>): Process;
  reboot(): Promise<void>;
  /** Takes the private interface down. */
  removeAddress(): Promise<Undo>;
  /** Deletes the packet rules of all programs, and then loads those of the firewall, if there is one. */
  reloadFirewall(): Promise<void>;
  /** Does nothing if the topology has no such service. */
  restart(service: SystemService): Promise<void>;
}

export interface Process {
  /** Undefined while it runs. */
  readonly exitCode: number | undefined;
  readonly exited: Promise<void>;
  readonly stdout: string;
  /** Both streams. */
  readonly output: string;
  signal(name: "SIGTERM" | "SIGKILL"): void;
}

export interface Bucket {
  readonly url: string;
  /** The endpoint and the credentials, for any machine. */
  readonly flags: readonly string[];
  interrupt(): Undo;
}

export interface ProviderCall {
  readonly verb: string;
  readonly machine: string;
  readonly clusterId: string;
  readonly input: string;
}

export interface Certificate {
  readonly certificatePem: string;
  readonly keyPem: string;
}

export interface Credentials {
  readonly certificates?: readonly Certificate[];
  readonly token?: string;
  readonly host?: { readonly name: string; readonly secret: string };
}

export type Port = "api" | "etcd" | "peers" | "kubelet" | "supervisor" | "metrics";

export interface Request {
  /** APPLY is the PATCH of a server-side apply. */
  readonly method: "GET" | "POST" | "PATCH" | "APPLY" | "DELETE";
  readonly url: string;
  /** JSON; a merge patch for PATCH. */
  readonly body?: object | undefined;
  readonly credentials: Credentials;
  readonly timeoutMs: number;
}

export interface Response {
  readonly statusCode: number;
  readonly text: string;
}
