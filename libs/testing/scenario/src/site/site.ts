// The hosts that the operator has, and the model: what the cluster has acknowledged to them.
import { assertDefined } from "@triarch/base";
import type { Statement } from "../checks/data-rules.ts";
import type { OrderedStop } from "../checks/round-record.ts";
import type { DatabaseSpec, Scenario, Topology, WriterSpec } from "../scenario.ts";
import { Time } from "../time.ts";
import { asWriter, storageOf } from "../workload/databases.ts";
import { WriteLog, type Checkpoint } from "../workload/write-log.ts";
import type { Credentials, Version, World } from "../world.ts";
import { Host, type Surroundings } from "./host.ts";

const smallQuotaBytes = 16 * 2 ** 20;

export interface Policy {
  readonly to: Topology["backups"];
  readonly every: string;
  readonly keep: number;
  readonly encrypted: boolean;
}

export interface Model {
  clusterId: string;
  version: Version;
  policy: Policy;
  poolSize: number;
  readonly writes: WriteLog;
  /** One for each round, the oldest first. */
  readonly checkpoints: (Checkpoint & { readonly atMs: number; readonly poolSize: number })[];
  readonly settings: Map<string, string>;
  /** By a description of their holder. */
  readonly revoked: Map<string, Credentials>;
  /** By claim: the pod that ran when its directory was lost, and whether the operator has given up its data. */
  readonly lostVolumes: Map<string, { readonly podUid: string; readonly isAccepted: boolean }>;
  /** By writer: how many pods the scenario itself has created for it. */
  readonly podsCreated: Map<string, number>;
  readonly orderedStops: OrderedStop[];
  readonly statements: (Statement & { readonly database: string })[];
  /** What the operator has got from the nodes that had set it aside. */
  readonly setAsideFiles: { readonly claim: string; readonly files: string }[];
  /** The key files that the operator keeps off the servers. */
  readonly keys: Map<"recovery" | "schedule", string>;
  /** The files of the recovery keys that were replaced, and the last round in which that was attempted. */
  readonly retiredKeys: string[];
  keyReplacedInRound?: number;
}

export class Site implements Surroundings {
  readonly world: World;
  readonly time: Time;
  readonly topology: Topology;
  /** By name. The names of its pods begin with that and a dash. */
  readonly writers: ReadonlyMap<string, WriterSpec>;
  /** Each is also among the writers. */
  readonly databases: ReadonlyMap<string, DatabaseSpec>;
  readonly model: Model;
  readonly say: (line: string) => void;
  /** Those that should be in the cluster, without the pool's. */
  readonly hosts = new Set<Host>();
  /** Servers that were removed, and still have their disks. */
  readonly removed = new Set<Host>();
  /** The names of the servers whose machines no longer exist. */
  readonly destroyed = new Set<string>();
  /** Hosts in an accident, on which the operator begins no command. */
  readonly impaired = new Set<Host>();
  /** Its servers have a small quota, so that filling it is cheap. */
  readonly #fillsStore: boolean;
  readonly #counts = new Map<string, number>();

  constructor(world: World, scenario: Scenario, trace: (seconds: number, line: string) => void) {
    const { topology, writers, databases, rounds } = scenario;
    this.world = world;
    this.time = new Time(world);
    this.topology = topology;
    this.databases = new Map(databases.map((spec, index) => [`database${index + 1}`, spec]));
    this.writers = new Map([
      ...writers.map((spec, index) => [`writer${index + 1}`, spec] as const),
      ...[...this.databases].map(([name, spec]) => [name, asWriter(spec)] as const),
    ]);
    this.#fillsStore = rounds.flat().some(({ kind }) => kind === "full-store");
    this.say = (line) => trace(this.time.seconds, line);
    this.model = {
      clusterId: "",
      version: topology.version,
      policy: { to: "default", every: "1h", keep: 24, encrypted: false },
      poolSize: 1,
      writes: new WriteLog(),
      checkpoints: [],
      settings: new Map(),
      revoked: new Map(),
      lostVolumes: new Map(),
      podsCreated: new Map(),
      orderedStops: [],
      statements: [],
      setAsideFiles: [],
      keys: new Map(),
      retiredKeys: [],
    };
  }

  get servers(): Host[] {
    return [...this.hosts].filter(({ role }) => role === "server");
  }

  /** One on which to run a command. */
  get server(): Host {
    return assertDefined(
      this.servers.find((server) => server.isReady && !this.impaired.has(server)) ?? this.servers[0],
      "there is a server",
    );
  }

  get agent(): Host {
    return this.named("a1");
  }

  /** ARP moves it, which needs one subnet. */
  get hasVirtualIp(): boolean {
    return this.topology.network === "subnet";
  }

  get joinAddress(): string {
    return this.hasVirtualIp ? this.world.virtualIp : this.server.machine.address;
  }

  /** The value of the setting. */
  get nodeFailover(): string {
    return this.model.settings.get("node-failover") ?? (this.topology.failover ? "10s" : "0");
  }

  /** The StatefulSet without volumes, which the checks of promise 12 watch beside the writers. */
  get hasQueue(): boolean {
    return this.topology.failover || this.writers.size > 0;
  }

  get hasContainers(): boolean {
    return this.topology.runtime !== "hollow";
  }

  /** A host detects a real runtime by itself. */
  get runtimeFlags(): string[] {
    return this.hasContainers ? [] : ["--runtime=hollow"];
  }

  /** For a join. The last release would take the default route's address. */
  addressFlags({ machine }: Host): string[] {
    return this.model.version === "released" && !this.hasVirtualIp ? [`--bind-address=${machine.address}`] : [];
  }

  /** For the first start of a server. */
  get serverFlags(): string[] {
    return [
      ...this.runtimeFlags,
      `--providers-dir=${this.world.providersDir}`,
      ...(this.topology.workers ? ["--worker"] : []),
      ...(this.#fillsStore ? [`--quota-backend-bytes=${smallQuotaBytes}`] : []),
    ];
  }

  named(name: string | undefined): Host {
    return assertDefined(
      [...this.hosts].find((host) => host.name === name),
      `there is a host ${name}`,
    );
  }

  /** The prefix with its next number. */
  newName(prefix: string): string {
    const count = (this.#counts.get(prefix) ?? 0) + 1;
    this.#counts.set(prefix, count);
    return `${prefix}${count}`;
  }

  /** It is not among `hosts` yet. */
  async newHost(prefix: string, role: Host["role"], pace = this.topology.pace): Promise<Host> {
    const host = new Host(await this.world.addMachine(this.newName(prefix), this.model.version, pace), role, this);
    if (this.databases.size > 0) storageOf(host).install();
    return host;
  }

  /** Joins a new machine. */
  async join(role: Host["role"], ...flags: string[]): Promise<Host> {
    const token = await this.server.query("token", "create", "--role", role);
    const host = await this.newHost(role.charAt(0), role);
    await host.machine.write("token", token);
    this.hosts.add(host);
    const common = role === "server" ? this.serverFlags : this.runtimeFlags;
    await host.start("--join", this.joinAddress, "--token-file=token", ...common, ...this.addressFlags(host), ...flags);
    return host;
  }
}
