// The reference system, if installed: three kube-apiservers on three etcd members.
// They use their default settings, except that they have mutual TLS everywhere and encrypt Secrets, as triarch's servers do.
import { type ChildProcess, spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { mkdtemp, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import type { ClusterAccess } from "@triarch/client";
import { hasCommand } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import { Agent, request } from "undici";
import { BenchCluster } from "../etcd/clusters.ts";
import { progress } from "../figures.ts";

const program = "kube-apiserver";
const etcdBasePort = 23_800;
const apiPorts = [23_821, 23_822, 23_823];
const readyTimeoutMs = 120_000;
const readyPollMs = 250;

export class Peer {
  readonly #agent: Agent;
  readonly #etcd: BenchCluster;
  readonly #encryptionFile: string;
  readonly #servers = new Map<number, { readonly child: ChildProcess; readonly ended: Promise<unknown> }>();

  private constructor(etcd: BenchCluster, encryptionFile: string) {
    this.#etcd = etcd;
    this.#encryptionFile = encryptionFile;
    for (const server of apiPorts.keys()) this.startServer(server);
    this.#agent = new Agent({ connect: { ...etcd.tls }, headersTimeout: readyTimeoutMs });
  }

  /** Resolves once pods can be created in `namespace`. @returns undefined if kube-apiserver or etcd is not installed */
  static async start(dir: string, namespace: string): Promise<Peer | undefined> {
    const isThere = await hasCommand(program, { platform });
    const etcd = isThere ? await BenchCluster.etcd(await mkdtemp(join(dir, "peer-")), etcdBasePort) : undefined;
    if (etcd === undefined) {
      progress(`${program} and etcd are not both on the PATH: no comparison with them`);
      return undefined;
    }
    const peer = new Peer(etcd, await writeEncryption(dir));
    try {
      for (const server of apiPorts.keys()) await peer.#ready(server);
      await peer.#create("/api/v1/namespaces", namespace);
      await peer.#create(`/api/v1/namespaces/${namespace}/serviceaccounts`, "default");
      return peer;
    } catch (error) {
      await peer.close();
      throw error;
    }
  }

  /** An administrator's access to the API servers. */
  get access(): ClusterAccess {
    const { ca, cert, key } = this.#etcd.tls;
    return {
      servers: apiPorts.map((port) => `https://127.0.0.1:${port}`),
      caPem: ca,
      clientCertificatePem: cert,
      clientKeyPem: key,
      insecureSkipTlsVerify: false,
    };
  }

  /** The process ids of the API servers and the etcd members. */
  get pids(): readonly number[] {
    return [...[...this.#servers.values()].flatMap(({ child }) => child.pid ?? []), ...this.#etcd.pids];
  }

  /** The files of the one certificate. */
  get files(): BenchCluster["files"] {
    return this.#etcd.files;
  }

  /** It does not wait for the API server to be ready. @returns its process id */
  startServer(server: number): number {
    const child = spawn(program, flagsOf(apiPorts[server] ?? 0, this.#etcd, this.#encryptionFile), { stdio: "ignore" });
    this.#servers.set(server, { child, ended: new Promise((resolve) => child.once("close", resolve)) });
    return child.pid ?? 0;
  }

  /** Its etcd member keeps running. */
  async stopServer(server: number): Promise<void> {
    const { child, ended } = this.#servers.get(server) ?? {};
    this.#servers.delete(server);
    child?.kill("SIGKILL");
    await ended;
  }

  async close(): Promise<void> {
    await this.#agent.destroy();
    await Promise.all(apiPorts.map((_, server) => this.stopServer(server)));
    await this.#etcd.stop();
  }

  async #ready(server: number): Promise<void> {
    const giveUpMs = performance.now() + readyTimeoutMs;
    for (;;) {
      try {
        return await this.#send(server, "/readyz");
      } catch (cause) {
        const child = this.#servers.get(server)?.child;
        if (child?.exitCode === null && performance.now() < giveUpMs) await delay(readyPollMs);
        else throw new Error(`did not get ready: ${child?.spawnargs.join(" ")}`, { cause });
      }
    }
  }

  #create(path: string, name: string): Promise<void> {
    return this.#send(0, path, JSON.stringify({ metadata: { name } }));
  }

  async #send(server: number, path: string, body?: string): Promise<void> {
    const post = body === undefined ? {} : { method: "POST", body, headers: { "content-type": "application/json" } };
    const response = await request(`https://127.0.0.1:${apiPorts[server]}${path}`, {
      dispatcher: this.#agent,
      ...post,
    });
    const text = await response.body.text();
    if (response.statusCode >= 300) throw new Error(`${path}: ${response.statusCode} ${text.slice(0, 300)}`);
  }
}

/** @returns the file */
async function writeEncryption(dir: string): Promise<string> {
  const file = join(dir, "encryption.json");
  const secretbox = { keys: [{ name: "bench", secret: randomBytes(32).toString("base64") }] };
  const resources = [{ resources: ["secrets"], providers: [{ secretbox }] }];
  const configuration = { apiVersion: "apiserver.config.k8s.io/v1", kind: "EncryptionConfiguration", resources };
  await writeFile(file, JSON.stringify(configuration), { mode: 0o600 });
  return file;
}

/** One certificate is used for every purpose. */
function flagsOf(port: number, { urls, files: { ca, cert, key } }: BenchCluster, encryptionFile: string): string[] {
  return [
    ...["--encryption-provider-config", encryptionFile],
    ...["--bind-address", "127.0.0.1", "--secure-port", String(port), "--authorization-mode", "Node,RBAC"],
    ...["--advertise-address", "127.0.0.1", "--endpoint-reconciler-type", "none"],
    ...["--tls-cert-file", cert, "--tls-private-key-file", key, "--client-ca-file", ca],
    ...["--etcd-servers", urls.join(), "--etcd-cafile", ca, "--etcd-certfile", cert, "--etcd-keyfile", key],
    ...["--kubelet-client-certificate", cert, "--kubelet-client-key", key],
    ...["--service-account-key-file", cert, "--service-account-signing-key-file", key],
    ...["--service-account-issuer", "https://kubernetes.default.svc", "--service-cluster-ip-range", "10.96.0.0/16"],
  ];
}
