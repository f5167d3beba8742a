// The machine of a server or an agent: host.json, its certificates, and its requests in the join protocol.
import { join } from "node:path";
import type { HostPlace } from "@triarch/apimachinery";
import { serialQueue } from "@triarch/base";
import type { ClusterInfo, SignResponse } from "@triarch/cluster-api";
import {
  busyHealthPorts,
  caNames,
  desiredHostOf,
  ensureCredentials,
  hasNeverStarted,
  newSecretsKey,
  writeKeyring,
  hostTopology,
  identitiesOf,
  mayBeBehindNat,
  requireKeyPair,
  writeHostSpec,
  writeIfChanged,
  writeKubeconfigs,
  type HostPaths,
  type HostSpec,
  type Topology,
} from "@triarch/host-files";
import { emptyKeyring, type DesiredHost, type ServerEndpoint } from "@triarch/plans";
import { certificateInfo, createCsr, keyPairPaths, publicKeyPin, readOptionalFile, writeKeyPair } from "@triarch/pki";
import type { Platform, WithPlatform } from "@triarch/platform";
import { callServer, discoverCa, firstAvailable, isCertificateFailure, Unavailable } from "../join/join-client.ts";
import { isOwnAddress } from "../checks/checks.ts";
import { isOnInterface } from "../network/held-address.ts";

export class InstalledHost {
  readonly platform: Platform;
  readonly paths: HostPaths;
  /** A server to try in addition to the stored ones. */
  readonly joinUrl: string | undefined;
  /** The cluster holds a reservation that this host must confirm when it is ready. */
  mustConfirm: boolean;
  readonly #inTurn = serialQueue();
  #spec: HostSpec;
  #busyHealthPorts: readonly number[] = [];
  #topology: Topology | undefined;
  #lastResponder: string | undefined;

  constructor(
    paths: HostPaths,
    spec: HostSpec,
    { platform, joinUrl }: WithPlatform & { readonly joinUrl?: string | undefined },
  ) {
    this.platform = platform;
    this.paths = paths;
    this.#spec = spec;
    this.mustConfirm = spec.joining === true || spec.nextStart?.mustConfirm === true;
    this.joinUrl = joinUrl ?? spec.nextStart?.joinUrl;
  }

  get spec(): HostSpec {
    return this.#spec;
  }

  get desired(): DesiredHost {
    return desiredHostOf(this.#spec, this.mustConfirm);
  }

  /** The same object until host.json changes. */
  get topology(): Topology {
    this.#topology ??= hostTopology(this.#spec, this.paths, this.#busyHealthPorts);
    return this.#topology;
  }

  /** To be called once, before any component has started. */
  async chooseHealthPorts(): Promise<void> {
    this.#busyHealthPorts = await busyHealthPorts(this.#spec, { platform: this.platform });
    this.#topology = undefined;
  }

  /** Changes host.json. Concurrent updates are applied in order. */
  update(change: Partial<HostSpec> | ((spec: HostSpec) => HostSpec)): Promise<void> {
    return this.#inTurn(async () => {
      const spec = typeof change === "function" ? change(this.#spec) : { ...this.#spec, ...change };
      await writeHostSpec(this.paths, spec, { platform: this.platform });
      this.#spec = spec;
      this.#topology = undefined;
    });
  }

  /** Writes host.json only if the list changes. */
  async setServerPlaces(change: (known: readonly HostPlace[]) => readonly HostPlace[]): Promise<void> {
    const placesIn = ({ address, serverPlaces = [] }: HostSpec) =>
      change(serverPlaces).filter((place) => place.address !== address);
    const isSame = JSON.stringify(placesIn(this.#spec)) === JSON.stringify(this.#spec.serverPlaces);
    if (!isSame) await this.update((spec) => ({ ...spec, serverPlaces: placesIn(spec) }));
  }

  /** To be called after an enrolment if another process will run the host. */
  async deferStart(): Promise<void> {
    const { joinUrl, mustConfirm } = this;
    if (joinUrl !== undefined || mustConfirm) await this.update({ nextStart: { joinUrl, mustConfirm } });
  }

  /** To be called while the host is ready. After a failed write, the next call tries again. */
  async finishStart(): Promise<void> {
    if (this.#spec.nextStart !== undefined) await this.update({ nextStart: undefined }).catch(() => undefined);
  }

  /** Sends a request with this host's credentials to the first server that is available. */
  async call<T>(action: "join" | "sign" | "finish" | "abort", body: object = {}): Promise<T> {
    const { name, address, addressHistory } = this.#spec;
    const credentials = { name, secret: await readOptionalFile(this.paths.secret, { platform: this.platform }) };
    // A server accepts a new address only from a request that comes from it.
    const hasMoved =
      action === "sign" && (addressHistory?.moves ?? 0) > 0 && (await isOwnAddress(this.platform, address));
    const isHeld = mayBeBehindNat(this.#spec.settings) && !isOnInterface(this.platform, address);
    const options = hasMoved && !isHeld ? { localAddress: address } : {};
    return this.#atAnyServer((server) =>
      callServer<T>(server, action, { body: { ...body, ...credentials }, ...options, platform: this.platform }),
    );
  }

  /** The current servers, from one that has a quorum. */
  fetchServers(): Promise<readonly ServerEndpoint[]> {
    return this.#atAnyServer(async (server) => {
      const { servers } = await callServer<ClusterInfo>(server, "info", { platform: this.platform });
      if (servers.length === 0) throw new Unavailable(`${server.apiUrl} has no quorum`);
      return servers;
    });
  }

  renewCertificates({ rotate }: { readonly rotate: boolean }): Promise<void> {
    return this.#spec.role === "server" ? this.#issueCertificates(rotate) : this.#requestCertificates();
  }

  async writeFiles(): Promise<void> {
    if (this.#spec.role === "agent") return writeKubeconfigs(this.topology, { platform: this.platform });
    await this.#issueCertificates(false);
    const members = this.#spec.servers.filter(({ id }) => id !== undefined);
    const urlsOf = (servers: readonly ServerEndpoint[]): object =>
      Object.fromEntries(servers.map(({ id = "", peerUrl }) => [id, peerUrl]));
    const urls = { ...urlsOf(members.filter(({ moves = 0 }) => moves > 0)), members: urlsOf(members) };
    await writeIfChanged(this.paths.peerUrls, JSON.stringify(urls), { platform: this.platform });
  }

  async #issueCertificates(force: boolean): Promise<void> {
    // A new CA or signing key in place of a lost one would cut this server off from the others.
    if (this.topology.urls.api.length > 1) {
      for (const name of caNames) await requireKeyPair(this.paths, name, { platform: this.platform });
      await this.platform.files.access(join(this.paths.pki, "sa.key"));
    }
    await this.#encryptNewCluster();
    await ensureCredentials(this.topology, this.platform.clock.nowMs(), { force, platform: this.platform });
  }

  /** The first server of a new cluster creates a key for Secrets before it creates anything else. */
  async #encryptNewCluster(): Promise<void> {
    const { storeState, settings, store } = this.#spec;
    const isNew =
      storeState === "new" && store?.joined !== true && hasNeverStarted(this.paths, [], { platform: this.platform });
    if (!isNew || "encryption-provider-config" in settings) return;
    const key = newSecretsKey({ platform: this.platform });
    await writeKeyring(
      this.paths.pki,
      { ...emptyKeyring, serial: 1, secrets: { keys: [key], current: key.name } },
      { platform: this.platform },
    );
  }

  /** The private keys never leave the agent. */
  async #requestCertificates(): Promise<void> {
    const requests = await Promise.all(
      identitiesOf(this.topology).map(async (identity) => ({ name: identity.name, ...(await createCsr(identity)) })),
    );
    const body = { csrs: requests.map(({ csrPem }) => csrPem), address: this.#spec.address };
    const { caPem, certificates } = await this.call<SignResponse>("sign", body);
    await writeIfChanged(join(this.paths.pki, "ca.crt"), caPem, { platform: this.platform });
    for (const [i, { name, keyPem }] of requests.entries()) {
      const certificatePem = certificates[i];
      if (certificatePem === undefined) throw new Error(`the server returned no certificate for ${name}`);
      await writeKeyPair(keyPairPaths(this.paths.pki, name), { certificatePem, keyPem }, { platform: this.platform });
    }
    await writeKubeconfigs(this.topology, { platform: this.platform });
  }

  async #atAnyServer<T>(call: (server: { apiUrl: string; caPem: string }) => Promise<T>): Promise<T> {
    const caPem = await this.platform.files.readFile(join(this.paths.pki, "ca.crt"), "utf8");
    const stored = this.#spec.servers.map(({ apiUrl }) => apiUrl);
    const urls = new Set([stored.filter((url) => url === this.#lastResponder), this.joinUrl ?? [], stored].flat());
    return firstAvailable([...urls], async (apiUrl) => {
      // The servers sign the CA again with the same key, so a copy with other dates still identifies it.
      const { notBeforeMs, notAfterMs } = certificateInfo(caPem);
      const isValid = notBeforeMs <= this.platform.clock.nowMs() && this.platform.clock.nowMs() < notAfterMs;
      const discovering = async (): Promise<T> =>
        call({ apiUrl, caPem: await discoverCa(apiUrl, publicKeyPin(caPem), { platform: this.platform }) });
      // After a rotation that this host has missed, TLS may not accept the chain to the new CA.
      const result = await (isValid
        ? call({ apiUrl, caPem }).catch((error: unknown) => {
            if (!isCertificateFailure(error)) throw error;
            return discovering().catch(() => Promise.reject(error as Unavailable));
          })
        : discovering());
      this.#lastResponder = apiUrl;
      return result;
    });
  }
}
