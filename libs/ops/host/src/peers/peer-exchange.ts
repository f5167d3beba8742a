// Hosts exchange their identities and addresses without a quorum. A server calls all others; an agent calls one in
// turn.
import { hostStatusOf } from "@triarch/cluster-api";
import { readTls, requireKeyPair, type ClientTls, type ClusterPaths } from "@triarch/host-files";
import {
  compareIncarnations,
  type DesiredHost,
  type HostOrders,
  type HostReport,
  type Incarnation,
  type Peer,
  type Quorum,
  type ServerEndpoint,
  type SettingsTarget,
} from "@triarch/plans";
import { hasFailed } from "@triarch/reporting";
import type { Platform } from "@triarch/platform";
import { HttpFailure } from "@triarch/supervisor";
import { isCertificateFailure } from "../join/join-client.ts";
import type { PeerNews } from "../machine/machine.ts";
import { signIncarnation } from "./incarnation-signature.ts";
import { serverWithOtherCas } from "./other-cas.ts";
import { callPeer, type PeersRequest, type PeersResponse } from "./peer-client.ts";
import { pollPeer } from "./peer-connections.ts";

/** Steps that follow each other share one exchange. */
const reuseMs = 1_000;
/** How long a server that called counts as a peer. It is called back meanwhile. */
const callerLifetimeMs = 7_000;
const callersMax = 16;
const formerIntervalMs = 10_000;

export interface PeerExchangeOptions {
  readonly desired: () => DesiredHost;
  readonly paths: ClusterPaths;
  /** From `--join`. */
  readonly joinUrl: string | undefined;
}

interface Contact {
  readonly peer: Peer;
  readonly report: HostReport;
  readonly target?: SettingsTarget | undefined;
  readonly orders?: HostOrders | undefined;
  readonly trust?: PeersResponse["trust"];
  readonly revoked?: PeersResponse["revoked"];
}

export class PeerExchange {
  readonly #platform: Platform;
  readonly #options: PeerExchangeOptions;
  readonly #callers = new Map<string, { readonly peer: Peer; readonly atMs: number }>();
  #learners: readonly ServerEndpoint[] = [];
  #notice: Incarnation | undefined;
  #last: { readonly key: string; readonly atMs: number; readonly contacts: readonly Contact[] } | undefined;
  #formerCalledAtMs = -Infinity;
  #turn = 0;
  /** Why the calls of the last exchange failed. */
  #failures: unknown[] = [];
  #otherCasAt: string | undefined;
  /** An agent's; see `agent-marks.ts`. */
  #historyMark: string | undefined;

  constructor(platform: Platform, options: PeerExchangeOptions) {
    this.#platform = platform;
    this.#options = options;
  }

  /** Of the servers that responded last. */
  get reports(): readonly HostReport[] {
    return (this.#last?.contacts ?? []).map(({ report }) => report);
  }

  async exchange(own: HostReport | undefined): Promise<PeerNews> {
    const desired = this.#options.desired();
    for (const [runId, { atMs }] of this.#callers)
      if (this.#platform.clock.monotonicMs() - atMs > callerLifetimeMs) this.#callers.delete(runId);
    const callers = [...this.#callers.values()].map(({ peer }) => peer);
    const endpoints = [
      ...desired.servers,
      ...this.#learners,
      ...callers.map(({ endpoint }) => endpoint),
      ...(desired.role === "server" ? [desired.endpoint] : []),
    ];
    const urls = [...new Set([this.#options.joinUrl ?? [], endpoints.map(({ apiUrl }) => apiUrl)].flat())];
    // Once its own port is open, a server would only reach itself there.
    const called = own?.isServing === true ? urls.filter((url) => url !== desired.endpoint.apiUrl) : urls;
    const key = JSON.stringify([called, desired.incarnation, desired.endpoint]);
    if (this.#last?.key !== key || this.#platform.clock.monotonicMs() - this.#last.atMs > reuseMs) {
      const contacts = await this.#callAll(desired, own, called);
      this.#last = { key, contacts, atMs: this.#platform.clock.monotonicMs() };
    }
    const contacts = this.#last.contacts.filter(({ peer }) => peer.runId !== own?.runId);
    const current = contacts.filter(({ peer }) => compareIncarnations(peer.incarnation, desired.incarnation) === 0);
    return {
      peers: [...contacts.map(({ peer }) => peer), ...callers],
      reports: current.map(({ report }) => report),
      notices: this.#notice === undefined ? [] : [this.#notice],
      target: current.find(({ target }) => target !== undefined)?.target,
      orders: current.find(({ orders }) => orders !== undefined)?.orders,
      trust: current.find(({ trust }) => trust !== undefined)?.trust,
      revocations: contacts.map(({ revoked }) => revoked).filter((revoked) => revoked !== undefined),
      isUntrusted: contacts.length === 0 && this.#failures.some(isDistrust),
      isRemoved: this.#failures.some((error) => hasFailed(error, "removed")),
      otherCasAt: this.#otherCasAt ?? withOtherStoreCa(desired, own, current),
    };
  }

  /** The leader calls the learners too, so that a standby whose own calls come late still counts. */
  follow({ leaderId, learners = [] }: Quorum): void {
    this.#learners = leaderId === this.#options.desired().endpoint.id ? learners : [];
  }

  /** Records a call from a server. Its readiness would go stale, so only its identity and address are kept. */
  heardFrom(peer: Peer): void {
    if (this.#callers.size >= callersMax && !this.#callers.has(peer.runId)) return;
    const { name, runId, incarnation, endpoint, servers } = peer;
    const known = {
      name,
      runId,
      incarnation,
      endpoint,
      servers,
      hasQuorum: false,
      isServing: false,
      isApiReady: false,
    };
    this.#callers.set(runId, { peer: known, atMs: this.#platform.clock.monotonicMs() });
  }

  /** An agent has passed on a verified incarnation. */
  heardOf(incarnation: Incarnation): void {
    if (incarnation.clusterId !== this.#options.desired().incarnation.clusterId) return;
    if (this.#notice === undefined || compareIncarnations(incarnation, this.#notice) > 0) this.#notice = incarnation;
  }

  /** This host's incarnation, signed. The server that was restored signs it; the others have received it signed. */
  async signedIncarnation(): Promise<Incarnation> {
    const { incarnation } = this.#options.desired();
    if (incarnation.number === 0 || incarnation.signature !== undefined) return incarnation;
    return signIncarnation(
      incarnation,
      (await requireKeyPair(this.#options.paths, "ca", { platform: this.#platform })).keyPem,
    );
  }

  async #callAll(
    desired: DesiredHost,
    own: HostReport | undefined,
    urls: readonly string[],
  ): Promise<readonly Contact[]> {
    const isServer = desired.role === "server";
    const tls = await readTls(this.#options.paths, isServer ? "admin" : `${desired.name}-kubelet`, {
      platform: this.#platform,
    });
    const incarnation = await this.signedIncarnation();
    const { endpoint, servers, membership } = desired;
    const isSuperseded = membership.kind === "removed" && membership.cause === "superseded";
    const known = { incarnation, revocations: own?.installed?.revocations, historyMark: this.#historyMark };
    const request: PeersRequest = isServer
      ? { ...(own && { peer: { ...own, incarnation, endpoint, servers } }), ...(isSuperseded && { isSuperseded }) }
      : { agent: { ...known, status: own && hostStatusOf(own) } };
    const failures: unknown[] = [];
    this.#failures = failures;
    const distrusted = new Set<string>();
    const call = (apiUrl: string) =>
      this.#call(desired, { apiUrl, tls, request }).catch((error: unknown) => {
        failures.push(error);
        if (isDistrust(error)) distrusted.add(apiUrl);
        return undefined;
      });
    if (this.#platform.clock.monotonicMs() - this.#formerCalledAtMs > formerIntervalMs && own !== undefined) {
      this.#formerCalledAtMs = this.#platform.clock.monotonicMs();
      // They may be gone, and must not delay the pass.
      for (const { apiUrl } of desired.formerServers)
        this.#call(desired, { apiUrl, tls, request }).catch(() => undefined);
    }
    if (isServer) {
      const responding = (await Promise.all(urls.map(call))).filter((contact) => contact !== undefined);
      const hasQuorum = own?.hasQuorum === true || responding.some(({ peer }) => peer.hasQuorum);
      this.#otherCasAt = hasQuorum
        ? undefined
        : await serverWithOtherCas(this.#platform, [...distrusted].sort(), tls.caPem);
      return responding;
    }
    const contacts: Contact[] = [];
    for (let count = 0; count < urls.length; count++) {
      const contact = await call(urls[this.#turn++ % urls.length] ?? "");
      if (contact !== undefined) contacts.push(contact);
      if (contact?.peer.hasQuorum === true && compareIncarnations(contact.peer.incarnation, incarnation) >= 0) break;
    }
    return contacts;
  }

  async #call(
    desired: DesiredHost,
    { apiUrl, tls, request }: { apiUrl: string; tls: ClientTls; request: PeersRequest },
  ): Promise<Contact | undefined> {
    const isNamed = apiUrl === this.#options.joinUrl;
    // Agents may be more than a port's limit of connections, so they keep none open.
    const response =
      desired.role === "server"
        ? pollPeer<PeersResponse>(this.#platform, { apiUrl, tls }, "peers", request)
        : callPeer<PeersResponse>(apiUrl, tls, "peers", request, { platform: this.#platform });
    const { report, orders, target, trust, historyMark, revoked } = await response;
    this.#historyMark = historyMark ?? this.#historyMark;
    return report && { peer: { ...report, isNamed }, report, orders, target, trust, revoked };
  }
}

function isDistrust(error: unknown): boolean {
  return isCertificateFailure(error) || (error instanceof HttpFailure && error.statusCode === 403);
}

/** `etcd-ca` may have been replaced alone. A member receives it from the others, but a join already needs it. */
function withOtherStoreCa({ membership }: DesiredHost, own: HostReport | undefined, contacts: readonly Contact[]) {
  const fingerprint = own?.keyFingerprints["etcd-ca"];
  if (membership.kind !== "joining" || fingerprint === undefined) return undefined;
  const differing = contacts.find(
    ({ report }) => report.hasQuorum && report.keyFingerprints["etcd-ca"] !== fingerprint,
  );
  return differing?.peer.endpoint.apiUrl;
}
