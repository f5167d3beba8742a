// Three triarch store members and three members of the etcd on the PATH, configured alike: processes, by default on loopback, mutual TLS
// for peers and clients, and data on a real disk.
import { spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { assertDefined } from "@triarch/base";
import { StatusRequest, StatusResponse } from "@triarch/etcd-proto";
import { hasCommand } from "@triarch/machine";
import { createCa, issueCertificate } from "@triarch/pki";
import { systemPlatform as platform } from "@triarch/platform";
import { bundleProgram } from "../../build/bundle.ts";
import { LoadConnection, type LoadTls } from "./grpc-load.ts";

export interface MemberConfig {
  readonly name: string;
  readonly dataDir: string;
  readonly host: string;
  readonly clientPort: number;
  readonly peerPort: number;
  readonly members: readonly { readonly name: string; readonly peerUrl: string }[];
  readonly tls: LoadTls;
}

export interface Placement {
  /** One for each member, with the command prefix that runs a program there. */
  readonly hosts: readonly { readonly address: string; readonly enter: readonly string[] }[];
  readonly etcdFlags?: readonly string[];
}

const onLoopback: Placement = { hosts: [1, 2, 3].map(() => ({ address: "127.0.0.1", enter: [] })) };

const statusPath = "/etcdserverpb.Maintenance/Status";
const settleTimeoutMs = 60_000;
/** The young generation of a server's store thread. */
const flags = ["--max-semi-space-size=2", "--no-parallel-scavenge", "--disable-warning=ExperimentalWarning"];
const top = join(import.meta.dirname, "../../..");
const bundleDir = join(top, "node_modules/.cache/bench");

/** One cluster under measurement. */
export class BenchCluster {
  readonly name: string;
  readonly tls: LoadTls;
  readonly files: CredentialFiles;
  readonly #configs: readonly MemberConfig[];
  readonly #commandOf: (config: MemberConfig) => readonly string[];
  #processes: ChildProcess[] = [];

  private constructor(
    name: string,
    { tls, files }: Credentials,
    configs: readonly MemberConfig[],
    commandOf: (config: MemberConfig) => readonly string[],
  ) {
    this.name = name;
    this.tls = tls;
    this.files = files;
    this.#configs = configs;
    this.#commandOf = commandOf;
  }

  static async ours(dir: string, basePort: number, placement = onLoopback): Promise<BenchCluster> {
    const made = await credentials(dir, placement);
    const configs = memberConfigs(join(dir, "triarch"), basePort, made.tls, placement);
    // An installed server runs from a bundle too.
    await bundleProgram(top, join(import.meta.dirname, "store-member.ts"), bundleDir);
    const storeProgram = join(bundleDir, "store-member.js");
    const command = (config: MemberConfig): string[] => [
      ...prefixOf(config, placement),
      process.execPath,
      ...flags,
      storeProgram,
      JSON.stringify(config),
    ];
    const cluster = new BenchCluster("triarch", made, configs, command);
    await cluster.start();
    return cluster;
  }

  /** @returns undefined if etcd is not installed */
  static async etcd(dir: string, basePort: number, placement = onLoopback): Promise<BenchCluster | undefined> {
    if (!(await hasCommand("etcd", { platform }))) return undefined;
    const made = await credentials(dir, placement);
    const configs = memberConfigs(join(dir, "etcd"), basePort, made.tls, placement);
    const cluster = new BenchCluster("etcd", made, configs, (config) => [
      ...prefixOf(config, placement),
      ...etcdCommand(config, made.files),
      ...(placement.etcdFlags ?? []),
    ]);
    await cluster.start();
    return cluster;
  }

  /** Resolves when all members respond and have a leader. */
  async start(): Promise<void> {
    this.#processes = this.#configs.map((config) => this.#spawn(config));
    try {
      await Promise.all(this.urls.map((url) => this.#ready(url)));
    } catch (error) {
      await this.stop();
      throw error;
    }
  }

  /** Resolves when the member's process has ended. */
  async kill(member: number): Promise<void> {
    const child = assertDefined(this.#processes[member], "the member was started");
    child.kill("SIGKILL");
    await once(child, "exit");
  }

  /** Starts a killed member again, and does not wait for it. */
  respawn(member: number): void {
    this.#processes[member] = this.#spawn(assertDefined(this.#configs[member], "the cluster has this member"));
  }

  get urls(): readonly string[] {
    return this.#configs.map(({ host, clientPort }) => `https://${host}:${clientPort}`);
  }

  get pids(): readonly number[] {
    return this.#processes.flatMap(({ pid }) => pid ?? []);
  }

  connections(count: number): Promise<LoadConnection[]> {
    return Promise.all(
      Array.from({ length: count }, async (_, i) => {
        const connection = new LoadConnection(this.urls[i % this.urls.length] ?? "", this.tls);
        await connection.ready();
        return connection;
      }),
    );
  }

  /** User and system time of all members so far. */
  async cpuMs(): Promise<number> {
    const ticks = await Promise.all(this.#processes.map(async ({ pid }) => cpuTicks(pid ?? 0)));
    return ticks.reduce((sum, memberTicks) => sum + memberTicks, 0) * 10;
  }

  /** Resident memory of each member. */
  async residentBytes(): Promise<number[]> {
    return Promise.all(
      this.#processes.map(async ({ pid }) => {
        const status = await readFile(`/proc/${pid ?? 0}/status`, "utf8");
        return Number(/VmRSS:\s+(\d+)/.exec(status)?.[1] ?? 0) * 1024;
      }),
    );
  }

  async stop(): Promise<void> {
    const running = this.#processes.filter(({ exitCode, signalCode }) => exitCode === null && signalCode === null);
    const ends = running.map((child) => once(child, "exit"));
    for (const child of this.#processes) child.kill("SIGTERM");
    const force = setTimeout(() => this.#processes.forEach((child) => child.kill("SIGKILL")), 15_000);
    await Promise.all(ends);
    clearTimeout(force);
  }

  #spawn(config: MemberConfig): ChildProcess {
    const [file = "", ...args] = this.#commandOf(config);
    // An installed server has a compile cache too.
    const env = { ...process.env, NODE_COMPILE_CACHE: join(dirname(config.dataDir), "compiled") };
    return spawn(file, args, { env, stdio: ["ignore", "ignore", this.name === "triarch" ? "inherit" : "ignore"] });
  }

  async #ready(url: string): Promise<void> {
    const giveUpMs = performance.now() + settleTimeoutMs;
    for (;;) {
      const connection = new LoadConnection(url, this.tls);
      try {
        await connection.ready();
        const { leader } = StatusResponse.decode(await connection.unary(statusPath, StatusRequest.encode({})));
        if (leader !== 0n) return;
      } catch (error) {
        if (performance.now() > giveUpMs) throw error;
      } finally {
        await connection.close();
      }
      await delay(20);
    }
  }
}

function memberConfigs(dir: string, basePort: number, tls: LoadTls, { hosts }: Placement): MemberConfig[] {
  const places = hosts.map(({ address }, i) => ({ name: `m${i + 1}`, host: address, peerPort: basePort + 11 + i }));
  const members = places.map(({ name, host, peerPort }) => ({ name, peerUrl: `https://${host}:${peerPort}` }));
  return places.map(({ name, host, peerPort }, i) => ({
    name,
    host,
    peerPort,
    members,
    tls,
    dataDir: join(dir, name),
    clientPort: basePort + i + 1,
  }));
}

function prefixOf({ host }: MemberConfig, { hosts }: Placement): readonly string[] {
  return hosts.find(({ address }) => address === host)?.enter ?? [];
}

function etcdCommand(config: MemberConfig, files: CredentialFiles): string[] {
  const peer = `https://${config.host}:${config.peerPort}`;
  const client = `https://${config.host}:${config.clientPort}`;
  const initial = config.members.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join(",");
  return [
    ...["etcd", "--name", config.name, "--data-dir", config.dataDir, "--initial-cluster", initial],
    ...["--listen-client-urls", client, "--advertise-client-urls", client],
    ...["--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer],
    ...["--cert-file", files.cert, "--key-file", files.key, "--trusted-ca-file", files.ca, "--client-cert-auth"],
    ...["--peer-cert-file", files.cert, "--peer-key-file", files.key, "--peer-trusted-ca-file", files.ca],
    ...["--peer-client-cert-auth", "--quota-backend-bytes", String(8 * 1024 ** 3)],
  ];
}

interface CredentialFiles {
  readonly ca: string;
  readonly cert: string;
  readonly key: string;
}

interface Credentials {
  readonly tls: LoadTls;
  readonly files: CredentialFiles;
}

async function credentials(dir: string, { hosts }: Placement): Promise<Credentials> {
  const nowMs = Date.now();
  const ca = await createCa({ commonName: "bench CA", nowMs, validityDays: 1 });
  const { certificatePem, keyPem } = await issueCertificate(ca, {
    commonName: "bench",
    ipAddresses: [...new Set(hosts.map(({ address }) => address))],
    usages: ["client", "server"],
    nowMs,
    validityDays: 1,
    // This group is for a kube-apiserver that uses these members.
    organizations: ["system:masters"],
  });
  const write = async (name: string, pem: string): Promise<string> => {
    const file = join(dir, name);
    await writeFile(file, pem, { mode: 0o600 });
    return file;
  };
  const folder = await mkdtemp(join(dir, "tls-"));
  return {
    tls: { ca: ca.certificatePem, cert: certificatePem, key: keyPem },
    files: {
      ca: await write(`${folder.slice(dir.length + 1)}/ca.crt`, ca.certificatePem),
      cert: await write(`${folder.slice(dir.length + 1)}/tls.crt`, certificatePem),
      key: await write(`${folder.slice(dir.length + 1)}/tls.key`, keyPem),
    },
  };
}

async function cpuTicks(pid: number): Promise<number> {
  const stat = await readFile(`/proc/${pid}/stat`, "utf8");
  const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
  return Number(fields[11]) + Number(fields[12]);
}

/** Runs `body` with a temporary folder, and removes it afterwards. */
export async function withFolder<T>(body: (dir: string) => Promise<T>): Promise<T> {
  const dir = await mkdtemp(join(tmpdir(), "etcd-bench-"));
  try {
    return await body(dir);
  } finally {
    await rm(dir, { recursive: true, force: true });
  }
}
