// What the supervisor's port serves: the join protocol, the exchange between hosts, shared files and faults.
import type { IncomingMessage } from "node:http";
import { join } from "node:path";
import { hostOfCertificate, isCertificateRevoked, nodeNameOf } from "@triarch/auth";
import { serialQueue } from "@triarch/base";
import {
  protocolVersion,
  HostRegistry,
  type ClusterInfo,
  type JoinRequest,
  type JoinResponse,
} from "@triarch/cluster-api";
import { placeOf, readKeyring, sharedFileBytesMax } from "@triarch/host-files";
import {
  compareIncarnations,
  expectedStoreId,
  ordersOf,
  settingsFor,
  settingsTargetOf,
  type HostReport,
  type Incarnation,
  type UnregisteredHost,
  type ServerEndpoint,
} from "@triarch/plans";
import { HttpFailure, readJson } from "@triarch/supervisor";
import type { Logger } from "@triarch/telemetry";
import { readRevoked } from "../keys/revoked-list.ts";
import type { AgentMarks } from "./agent-marks.ts";
import type { AgentReceipts } from "../peers/agent-receipts.ts";
import { parseAgentStatus } from "../peers/agent-status.ts";
import { verifiedIncarnation } from "../peers/incarnation-signature.ts";
import type { FilesMessage, PeersRequest, PeersResponse } from "../peers/peer-client.ts";
import type { PeerExchange } from "../peers/peer-exchange.ts";
import type { RemovedAgents } from "../peers/removed-agents.ts";
import { SupersededServers } from "../peers/superseded-servers.ts";
import { requireWithinSkew } from "../join/version-skew.ts";
import type { Supervised } from "../reconcile/supervise.ts";
import { withPlacesOf } from "../join/server-places.ts";
import type { SiteRoutes } from "./site-routes.ts";
import type { VirtualIp } from "../virtual-ip/virtual-ip.ts";
import type { InstalledHost } from "../installed/installed-host.ts";
import { callerFields, callerOf, describeCaller, isAdministrator, requireAdministrator } from "./supervisor-port.ts";

const bodyBytesMax = 64 * 1024;

/** Injects the faults of a drill on this host. `close` heals them. */
export interface FaultHandler {
  handle(body: unknown): Promise<unknown>;
  close(): Promise<void>;
}

export interface PortRoutesOptions {
  readonly host: InstalledHost;
  readonly exchange: PeerExchange;
  readonly receipts: AgentReceipts;
  readonly supervised: () => Supervised;
  readonly faults: FaultHandler | undefined;
  readonly virtualIp: VirtualIp;
  readonly logger: Logger;
}

export class PortRoutes {
  readonly #options: PortRoutesOptions;
  readonly #inTurn = serialQueue();
  readonly #superseded: SupersededServers;
  #removedAgents: RemovedAgents | undefined;
  #sites: SiteRoutes | undefined;
  #marks: AgentMarks | undefined;

  constructor(options: PortRoutesOptions) {
    this.#options = options;
    this.#superseded = new SupersededServers(options.host.platform.clock);
  }

  unregisteredHosts(): readonly UnregisteredHost[] {
    return [
      ...this.#superseded.recent(this.#options.host.spec.servers),
      ...(this.#removedAgents?.unregistered() ?? []),
    ];
  }

  async handle(request: IncomingMessage): Promise<unknown> {
    const route = `${request.method} ${request.url}`;
    if (route === "POST /v1/faults") return this.#fault(request);
    if (this.#options.host.spec.role !== "server")
      throw new HttpFailure(404, "this host is an agent", "use the address of a server");
    if (route === "GET /v1/info") return this.#info(request);
    if (route === "GET /v1/virtual-ip") return this.#options.virtualIp.serve(request);
    if (route === "POST /v1/peers") return this.#peers(request);
    if (route === "POST /v1/probes")
      return (await import("./probe-routes.ts")).handleProbes(this.#options.host.platform, request);
    if (route === "POST /v1/places") return (await this.#siteRoutes()).places(request);
    if (route === "POST /v1/wireguard") return (await this.#siteRoutes()).publish(request);
    if (route === "POST /v1/stopped") return this.#stopped(request);
    if (route === "POST /v1/notifier") return this.#notifier(request);
    if (route === "POST /v1/files") return this.#files(request);
    if (route === "POST /v1/access" || route === "POST /v1/snapshots")
      return (await import("./admin-routes.ts")).handleAdminRoute(request, this.#options);
    if (["keys", "secrets-keys", "recovery-key", "certificates", "renew"].some((name) => route === `POST /v1/${name}`))
      return (await import("./key-routes.ts")).handleKeyRoute(request, this.#options);
    const action = (["join", "sign", "finish", "abort"] as const).find((name) => route === `POST /v1/${name}`);
    if (action === undefined)
      throw new HttpFailure(404, "not found: this is the supervisor port, not the Kubernetes API");
    return this.#join(action, request);
  }

  async #stopped(request: IncomingMessage): Promise<unknown> {
    const { platform, topology } = this.#options.host;
    const body = await readJson(request, bodyBytesMax);
    return (await import("../peers/stop-report.ts")).receiveStopReport(platform, topology, body);
  }

  async #notifier(request: IncomingMessage): Promise<unknown> {
    requireAdministrator(request, "notifications");
    return this.#options.supervised().notifier.forward(await readJson(request));
  }

  async #siteRoutes(): Promise<SiteRoutes> {
    const { host, supervised } = this.#options;
    const { SiteRoutes } = await import("./site-routes.ts");
    return (this.#sites ??= new SiteRoutes(host, () => supervised().objects?.hosts));
  }

  #report(): HostReport | undefined {
    return this.#options.supervised().reconciler.reports.get(this.#options.host.spec.name);
  }

  #caPem(): Promise<string> {
    return this.#options.host.platform.files.readFile(join(this.#options.host.paths.pki, "ca.crt"), "utf8");
  }

  async #info(request: IncomingMessage): Promise<ClusterInfo> {
    const report = this.#report();
    return {
      protocolVersion,
      caPem: await this.#caPem(),
      successions: (await readKeyring(this.#options.host.paths.pki, { platform: this.#options.host.platform }))
        .authorities.ca?.successions,
      nowMs: this.#options.host.platform.clock.nowMs(),
      clientAddress: request.socket.remoteAddress,
      clusterId: this.#options.host.spec.clusterId,
      isServing: report?.isServing,
      servers: report?.hasQuorum === true ? report.servers : [],
    };
  }

  async #join(action: "join" | "sign" | "finish" | "abort", request: IncomingMessage): Promise<unknown> {
    const { host, exchange, logger } = this.#options;
    const body = await readJson(request, bodyBytesMax);
    const { JoinService } = await import("../join/join-service.ts");
    const service = new JoinService(this.#options.host.platform, {
      topology: host.topology,
      storeId: expectedStoreId(host.desired),
      currentServers: () => this.#currentServers(),
      inTurn: this.#inTurn,
    });
    if (action === "sign") return service.sign(body, request.socket.remoteAddress ?? "");
    if (action !== "join") return service[action](body);
    const response = await service.join(body);
    const { role, name } = body as JoinRequest;
    logger.info(
      { audit: true, role, node: name, remoteAddress: request.socket.remoteAddress },
      `admitted ${role} ${name} from ${request.socket.remoteAddress}`,
    );
    if (role === "server")
      logger.info(
        { audit: true, member: name, remoteAddress: request.socket.remoteAddress },
        `sent the keys to server ${name} at ${request.socket.remoteAddress}, for a join token`,
      );
    const places = withPlacesOf(host.spec.serverPlaces ?? [], { own: placeOf(host.spec) });
    const serverPlaces = places.length === 0 ? undefined : places;
    return { ...response, serverPlaces, incarnation: await exchange.signedIncarnation() } satisfies JoinResponse;
  }

  /** Read now, because a server that has just been promoted must count. Standbys own their names and addresses too. */
  async #currentServers(): Promise<readonly ServerEndpoint[]> {
    const { topology, desired } = this.#options.host;
    const { readQuorum } = await import("../reconcile/store-members.ts");
    const sources = this.#report()?.isStandby === true ? desired.servers : [desired.endpoint];
    const urls = sources.map(({ etcdUrl }) => etcdUrl);
    const { servers = [], learners = [] } =
      (await readQuorum(this.#options.host.platform, topology, urls, expectedStoreId(desired))).found?.quorum ?? {};
    if (servers.length === 0) throw new HttpFailure(503, `${desired.name} has no quorum`);
    return [...servers, ...learners].map(
      (server) => desired.servers.find(({ id, moves = 0 }) => id === server.id && moves > 0) ?? server,
    );
  }

  async #peers(request: IncomingMessage): Promise<PeersResponse> {
    const { host, exchange, receipts, supervised } = this.#options;
    const caller = callerOf(request);
    const agent = caller && nodeNameOf({ name: caller.commonName, uid: "", groups: caller.organizations });
    if (agent === undefined) requireAdministrator(request, "reports");
    const body = Object(await readJson(request, bodyBytesMax)) as PeersRequest;
    const incarnation = await exchange.signedIncarnation();
    const own = this.#report();
    const report = own && compareIncarnations(own.incarnation, incarnation) === 0 ? { ...own, incarnation } : undefined;
    if (agent === undefined) {
      if (body.peer !== undefined) {
        exchange.heardFrom(body.peer);
        this.#superseded.heardFrom(body.peer.name, body.isSuperseded === true);
        this.#requireWithinSkew(body.peer, body.peer.incarnation);
      }
      return { report };
    }
    const notice = verifiedIncarnation(body.agent?.incarnation, await this.#caPem());
    if (notice !== undefined) exchange.heardOf(notice);
    if (report?.hasQuorum === true && (await this.#isRemovedAgent(request))) {
      receipts.drop(agent);
      throw new HttpFailure(401, `${agent} was removed from the cluster`, undefined, "removed");
    }
    receipts.record(agent, body.agent?.revocations);
    const revoked = await readRevoked(this.#options.host.platform, host.paths.pki);
    if (body.agent?.status !== undefined && report?.hasQuorum === true)
      await this.#writeAgentStatus(request, body.agent.status).catch(() => undefined);
    this.#requireWithinSkew({ name: agent, version: body.agent?.status?.version }, body.agent?.incarnation);
    const { rollout, operations } = supervised().objects ?? {};
    const target = rollout && settingsTargetOf(rollout, { name: agent, role: "agent" });
    const settings = { inEffect: {}, shared: undefined, isOnTrial: false, failure: undefined };
    return {
      report: report && { ...report, settings, problems: [] },
      orders: operations && ordersOf(operations, agent),
      trust: this.#trustForAgents(revoked),
      historyMark: report?.hasQuorum === true ? await this.#exchangeMark(agent, body.agent?.historyMark) : undefined,
      revoked,
      target: target && { ...target, values: settingsFor("agent", target.values) },
    };
  }

  /** A host of another incarnation is served in any case, because it must learn of a restore. */
  #requireWithinSkew(caller: { name: string; version?: unknown }, incarnation: Incarnation | undefined): void {
    const { desired, platform } = this.#options.host;
    if (incarnation?.number === desired.incarnation.number) requireWithinSkew(caller, platform.version);
  }

  /** The rest of the response does not depend on the member. */
  async #exchangeMark(agent: string, presented: unknown): Promise<string | undefined> {
    this.#marks ??= new (await import("./agent-marks.ts")).AgentMarks(this.#options.host, this.#options.logger);
    return this.#marks.exchange(agent, presented).catch(() => undefined);
  }

  async #isRemovedAgent(request: IncomingMessage): Promise<boolean> {
    const caller = callerOf(request);
    const host = caller && hostOfCertificate(caller);
    this.#removedAgents ??= new (await import("../peers/removed-agents.ts")).RemovedAgents(this.#options.host.platform);
    return host !== undefined && this.#removedAgents.has(this.#options.host.topology, host);
  }

  /** Only while the servers agree, so that an agent does not go back and forth between two of them. */
  #trustForAgents(revoked: readonly string[]): PeersResponse["trust"] {
    const { exchange } = this.#options;
    const { installed, hasQuorum = false } = this.#report() ?? {};
    if (
      installed?.trust === undefined ||
      !hasQuorum ||
      !exchange.reports.every((peer) => peer.installed?.trust === installed.trust)
    )
      return undefined;
    return { digest: installed.trust, revoked };
  }

  /** The Host's name comes from the certificate, so an agent writes only its own status. */
  async #writeAgentStatus(request: IncomingMessage, status: unknown): Promise<void> {
    const caller = callerOf(request);
    const host = caller && hostOfCertificate(caller);
    if (host === undefined) return;
    const parsed = parseAgentStatus(status);
    await this.#options.supervised().objects?.hosts.writeAgent(host.name, parsed, async () => {
      const registry = HostRegistry.of(this.#options.host.platform, this.#options.host.topology);
      const [record, node] = await Promise.all([registry.get(host.name), registry.node(host.name)]);
      const uid = node?.metadata?.uid;
      return record?.role === "agent" && !isCertificateRevoked(host, record, uid) ? uid : undefined;
    });
  }

  async #files(request: IncomingMessage): Promise<FilesMessage> {
    const isAgent = !isAdministrator(request) && callerOf(request)?.organizations.includes("system:nodes") === true;
    if (!isAgent) requireAdministrator(request, "files");
    const { files } = this.#options.supervised();
    const { readFilesRequest } = await import("./request-bodies.ts");
    const { digest, content } = await readFilesRequest(request, 2 * sharedFileBytesMax);
    if (content !== undefined) requireAdministrator(request, "files");
    if (isAgent) await (await import("./agent-files.ts")).requireFileOfAgent(request, digest, this.#options);
    if (content !== undefined) return files.write(Buffer.from(content, "base64")).then(() => ({}));
    const stored = await files.read(digest);
    if (stored === undefined) throw new HttpFailure(404, "this server does not have that file");
    this.#options.logger.info(
      { audit: true, ...callerFields(request), digest },
      `sent the file ${digest} to ${describeCaller(request)}`,
    );
    return { content: Buffer.from(stored).toString("base64") };
  }

  async #fault(request: IncomingMessage): Promise<unknown> {
    const { host, faults } = this.#options;
    requireAdministrator(request, "faults");
    if (faults === undefined)
      throw new HttpFailure(403, `${host.spec.name} does not allow faults`, "start it with --allow-faults");
    const body = await readJson(request, bodyBytesMax);
    if ((Object(body) as { readonly action?: unknown }).action === "discard-store")
      return (await import("./discard-store.ts")).discardStore(this.#options);
    return faults.handle(body);
  }
}
