// The controllers of a leading server, on ports in memory and a clock that moves with each pass.
import { setImmediate as nextTurn } from "node:timers/promises";
import { seededRng, utf8 } from "@triarch/base";
import type { EtcdClient } from "@triarch/etcd-grpc";
import { keyringDigest, type Topology } from "@triarch/host-files";
import { emptyKeyring, type HostReport, type Keyring, type Quorum } from "@triarch/plans";
import type { ClusterObject } from "@triarch/cluster-api";
import { createCa, type LedgerEntry } from "@triarch/pki";
import { systemPlatform } from "@triarch/platform";
import { FakeClock } from "@triarch/test-support";
import { forwardingLogger } from "@triarch/telemetry";
import { ClusterObjects, type ControllerPorts } from "../../../src/index.ts";
import { MemoryApi } from "./memory-api.ts";

const storeId = "f00d";
const ca = await createCa({ commonName: "ca", nowMs: new FakeClock().nowMs(), validityDays: 365 });

export class Leader {
  supervisorLog: string | undefined;
  readonly api = new MemoryApi();
  readonly clock = new FakeClock();
  readonly log: string[] = [];
  /** Calls of the store and of programs, such as `moveLeader 2`. */
  readonly effects: string[] = [];
  /** The records of the backups, by their key in the store. */
  readonly records = new Map<string, Uint8Array>();
  readonly machines = new Set<string>();
  /** The members. `s1` leads, and the id of `sN` is N. */
  voters = ["s1", "s2", "s3"];
  standbys: string[] = [];
  /** Members that do not report. */
  silent: string[] = [];
  /** What a member reports in place of the usual. */
  readonly reported = new Map<string, Partial<HostReport>>();
  keyring: Keyring = emptyKeyring;
  ledger: readonly LedgerEntry[] = [];
  readonly #settings: Topology["settings"];
  #objects: ClusterObjects;

  constructor(settings: Topology["settings"] = {}) {
    this.#settings = settings;
    this.#objects = this.#newControllers();
  }

  /** As after a change of leader: nothing remains but the store and the files. */
  restart(): void {
    this.#objects = this.#newControllers();
  }

  /** Runs one pass each second. */
  async run(seconds: number): Promise<void> {
    for (let second = 0; second < seconds; second++) {
      const members = [...this.voters, ...this.standbys];
      const [own, ...peers] = members.filter((name) => !this.silent.includes(name)).map((name) => this.report(name));
      await this.#objects.sync(this.#quorum(), { own: [own!], peers });
      await nextTurn(); // For the work that runs beside the passes.
      this.clock.advance(1_000);
    }
  }

  request(operation: string, request: object | null): void {
    this.api.put("clusters/default", { spec: { operations: { [operation]: request } } });
  }

  progress(operation: string): unknown {
    return this.api.get<ClusterObject>("clusters/default")?.status?.operations?.progress[operation];
  }

  #quorum(): Quorum {
    const member = (name: string) => ({ ...endpointOf(name), isLearner: this.standbys.includes(name) });
    const members = [...this.voters, ...this.standbys].map(member);
    return {
      storeId,
      leaderId: "1",
      members,
      servers: this.voters.map(endpointOf),
      learners: this.standbys.map(endpointOf),
    };
  }

  report(name: string): HostReport {
    const isStandby = this.standbys.includes(name);
    return {
      name,
      runId: name,
      role: "server",
      address: `192.0.2.${name.slice(1)}`,
      zone: "",
      version: "0.4.0",
      incarnation: { number: 1, storeId } as HostReport["incarnation"],
      endpoint: endpointOf(name),
      servers: this.voters.map(endpointOf),
      hasQuorum: true,
      isServing: true,
      isApiReady: true,
      isStandby,
      state: { kind: "ready" },
      storeId,
      memberRole: name === "s1" ? "leader" : isStandby ? "learner" : "voter",
      certificatesExpireAtMs: 0,
      keyFingerprints: {},
      installed: { keyring: keyringDigest(this.keyring), trust: `trust-${this.keyring.serial}` },
      settings: { inEffect: {}, shared: {}, isOnTrial: false, failure: undefined },
      problems: [],
      ...this.reported.get(name),
    };
  }

  #newControllers(): ClusterObjects {
    const topology = {
      clusterId: "c0ffee",
      isLocal: false,
      settings: this.#settings,
      servers: [{ name: "s1" }],
      paths: { snapshots: "/snapshots" },
      urls: { kubectl: endpointOf("s1").apiUrl },
    } as unknown as Topology;
    const { signal } = new AbortController();
    return new ClusterObjects({
      machine: { topology },
      ports: this.#ports(),
      signal,
      logger: forwardingLogger(({ level, message }) => {
        if (level !== "trace" && level !== "debug") this.log.push(message);
      }),
    });
  }

  #ports(): ControllerPorts {
    const effect = (description: string) => Promise.resolve(String(this.effects.push(description)));
    const store = {
      range: () => {
        const kvs = [...this.records].map(([key, value]) => ({ key: utf8(key), value, modRevision: 1 }));
        return Promise.resolve({ kvs, more: false });
      },
      put: ({ key, value }: { key: Uint8Array; value: Uint8Array }) =>
        Promise.resolve(this.records.set(Buffer.from(key).toString(), value)),
      status: () => Promise.reject(new Error("no response")),
      moveLeader: (id: bigint) => effect(`moveLeader ${id}`),
      memberReplace: ({ learnerId, removedId }: { learnerId: bigint; removedId: bigint }) => {
        this.voters = this.voters.map((name) => (name === `s${removedId}` ? `s${learnerId}` : name));
        this.standbys = this.standbys.filter((name) => name !== `s${learnerId}`);
        return effect(`memberReplace ${removedId} by ${learnerId}`);
      },
    } as unknown as EtcdClient;
    return {
      clock: this.clock,
      random: { ...systemPlatform.random, ...seededRng(1) },
      after: () => ({ [Symbol.dispose]: () => undefined }),
      api: ({ user }) => this.api.client(user),
      store: { call: (_target, call) => call(store), change: (_url, call) => call(store) },
      keys: {
        readKeyring: () => Promise.resolve(this.keyring),
        writeKeyring: (keyring) => Promise.resolve(void (this.keyring = keyring)),
        readLedger: () => Promise.resolve(this.ledger),
        addToLedger: (entries) => {
          this.ledger = [...this.ledger.filter(({ id }) => !entries.some((entry) => entry.id === id)), ...entries];
          return Promise.resolve();
        },
        readAuthority: () => Promise.resolve(ca),
        readServiceAccountKey: () => Promise.resolve(ca.keyPem),
        readEnrolledKeys: () => Promise.resolve(undefined),
        readSupervisorLog: () => Promise.resolve(this.supervisorLog),
      },
      programs: {
        runDrill: (name) => effect(`drill ${name}`),
        provider: () => ({
          create: async (request) => {
            await request.agentConfig();
            this.machines.add(request.name);
          },
          delete: ({ name }) => Promise.resolve(void this.machines.delete(name)),
          list: () => Promise.resolve([...this.machines]),
        }),
      },
    };
  }
}

/** A cluster that has settled. */
export async function startedLeader(settings?: Topology["settings"]): Promise<Leader> {
  const leader = new Leader(settings);
  await leader.run(3);
  return leader;
}

export function memberOf(name: string): { readonly storeId: string; readonly id: string } {
  return { storeId, id: name.slice(1) };
}

function endpointOf(name: string) {
  const url = `https://192.0.2.${name.slice(1)}`;
  return { name, id: name.slice(1), apiUrl: `${url}:6443`, etcdUrl: `${url}:2379`, peerUrl: `${url}:2380` };
}
