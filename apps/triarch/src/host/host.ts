// A server or an agent while a command works on it: its stored description, and its requests to the servers.
import { access, readFile } from "node:fs/promises";
import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import {
  certificateExpiryMs,
  createCsr,
  publicKeyPin,
  keyPairPaths,
  readOptionalFile,
  writeKeyPair,
} from "@triarch/pki";
import { certificateStates, needsRenewal } from "../cluster/certificate-states.ts";
import { ensureCredentials, requireKeyPair, writeIfChanged, writeKubeconfigs } from "../cluster/certificates.ts";
import { caNames, identitiesOf } from "../cluster/identities.ts";
import type { Topology } from "../cluster/topology.ts";
import { callServer, discoverCa, firstAvailable, Unavailable } from "../join/join-client.ts";
import type { ClusterInfo, SignResponse } from "../join/protocol.ts";
import { writeHostSpec, type HostPaths, type HostSpec, type ServerEndpoint } from "./host-spec.ts";
import { hostTopology } from "./host-topology.ts";

export class Host {
  readonly paths: HostPaths;
  /** The cluster holds a reservation that this host must confirm when it is ready. */
  mustConfirm: boolean;
  readonly #joinUrl: string | undefined;
  #spec: HostSpec;
  #writing: Promise<unknown> = Promise.resolve();
  #lastResponder: string | undefined;

  /** @param joinUrl a server to try in addition to the stored ones */
  constructor(paths: HostPaths, spec: HostSpec, joinUrl?: string) {
    this.paths = paths;
    this.#spec = spec;
    this.mustConfirm = spec.joining === true;
    this.#joinUrl = joinUrl;
  }

  get spec(): HostSpec {
    return this.#spec;
  }

  get topology(): Topology {
    return hostTopology(this.#spec, this.paths);
  }

  /** Changes host.json. Concurrent updates are applied in order. */
  update(change: Partial<HostSpec>): Promise<void> {
    const written = this.#writing.then(async () => {
      const spec = { ...this.#spec, ...change };
      await writeHostSpec(this.paths, spec);
      this.#spec = spec;
    });
    this.#writing = written.catch(() => undefined);
    return written;
  }

  /** Sends a request with this host's credentials to the first server that is available. */
  async call<T>(action: "join" | "sign" | "finish" | "abort", body: object = {}): Promise<T> {
    const credentials = { name: this.#spec.name, secret: await readOptionalFile(this.paths.secret) };
    return this.#atAnyServer((server) => callServer<T>(server, action, { ...body, ...credentials }));
  }

  /** The current servers, from one that has a quorum. */
  fetchServers(): Promise<readonly ServerEndpoint[]> {
    return this.#atAnyServer(async (server) => {
      const { servers } = await callServer<ClusterInfo>(server, "info");
      if (servers.length === 0) throw new Unavailable(`${server.apiUrl} has no quorum`);
      return servers;
    });
  }

  /** Stores a changed list of servers and passes it on to the components through their kubeconfigs. */
  async setServers(servers: readonly ServerEndpoint[]): Promise<void> {
    if (isDeepStrictEqual(servers, this.#spec.servers)) return;
    const topology = hostTopology({ ...this.#spec, servers }, this.paths);
    await (this.#spec.role === "server" ? ensureCredentials(topology, Date.now()) : writeKubeconfigs(topology));
    await this.update({ servers });
  }

  /** Renews the certificates if one is due, or all of them with `rotate`. @returns whether any was due */
  async renewCertificates({ rotate = false } = {}): Promise<boolean> {
    if (!rotate && !(await needsRenewal(this.topology, Date.now()))) return false;
    await (this.#spec.role === "server" ? this.#issueCertificates(rotate) : this.#requestCertificates());
    return true;
  }

  /** Makes the credentials usable before a start. An agent needs a server only if a certificate is missing or expired. */
  async prepareCredentials(): Promise<void> {
    if (this.#spec.role === "server") return this.#issueCertificates(false);
    const states = await certificateStates(this.topology, Date.now());
    const usable = states.every(({ state }) => state === "valid" || state === "due");
    await (usable ? writeKubeconfigs(this.topology) : this.#requestCertificates());
  }

  async #issueCertificates(force: boolean): Promise<void> {
    // A new CA or signing key in place of a lost one would cut this server off from the others.
    if (this.topology.urls.api.length > 1) {
      for (const name of caNames) await requireKeyPair(this.paths, name);
      await access(join(this.paths.pki, "sa.key"));
    }
    await ensureCredentials(this.topology, Date.now(), { force });
  }

  /** The private keys never leave the agent. */
  async #requestCertificates(): Promise<void> {
    const requests = await Promise.all(
      identitiesOf(this.topology).map(async (identity) => ({ name: identity.name, ...(await createCsr(identity)) })),
    );
    const { caPem, certificates } = await this.call<SignResponse>("sign", {
      csrs: requests.map(({ csrPem }) => csrPem),
    });
    await writeIfChanged(join(this.paths.pki, "ca.crt"), caPem);
    for (const [i, { name, keyPem }] of requests.entries()) {
      const certificatePem = certificates[i];
      if (certificatePem === undefined) throw new Error(`the server returned no certificate for ${name}`);
      await writeKeyPair(keyPairPaths(this.paths.pki, name), { certificatePem, keyPem });
    }
    await writeKubeconfigs(this.topology);
  }

  async #atAnyServer<T>(call: (server: { apiUrl: string; caPem: string }) => Promise<T>): Promise<T> {
    const caPem = await readFile(join(this.paths.pki, "ca.crt"), "utf8");
    const urls = new Set(
      [this.#lastResponder ?? [], this.#joinUrl ?? [], this.#spec.servers.map(({ apiUrl }) => apiUrl)].flat(),
    );
    return firstAvailable([...urls], async (apiUrl) => {
      // The servers extend the CA with the same key, so an expired copy still identifies it.
      const isExpired = certificateExpiryMs(caPem) < Date.now();
      const result = await call({ apiUrl, caPem: isExpired ? await discoverCa(apiUrl, publicKeyPin(caPem)) : caPem });
      this.#lastResponder = apiUrl;
      return result;
    });
  }
}
