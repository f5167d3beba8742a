// What a host's supervisor does besides running processes: it serves the supervisor port, renews certificates and follows
// the list of servers.
import { once } from "node:events";
import type { IncomingMessage } from "node:http";
import { createServer, type Server } from "node:https";
import type { TLSSocket } from "node:tls";
import { serialQueue } from "@triarch/base";
import { limitConnections } from "@triarch/listener";
import { isListening } from "../cluster/ports.ts";
import type { Topology } from "../cluster/topology.ts";
import { readTls } from "../data-dir/admin-access.ts";
import { HttpFailure, jsonListener, readJson } from "../http-json.ts";
import { protocolVersion, type ClusterInfo, type JoinRequest } from "../join/protocol.ts";
import { settingList } from "../settings/settings.ts";
import type { ServerEndpoint } from "./host-spec.ts";
import { bindAddress, supervisorPort } from "./host-topology.ts";
import type { Host } from "./host.ts";
import type { Member } from "./membership.ts";

const connectionsMax = 512;
/** Each request costs the API server a few reads before its caller is known. Past this, a source gets 503 and retries. */
const requestsPerSourceMax = 16;
const bodyBytesMax = 64 * 1024;
const timeouts = {
  handshakeTimeout: 10_000,
  headersTimeout: 10_000,
  requestTimeout: 20_000,
  connectionsCheckingInterval: 1_000,
};
/** A joining learner whose peer port stays closed this long is removed. */
const abandonedAfterMs = 45_000;

/** Injects the faults of a drill on this host. `close` heals them. */
export interface FaultHandler {
  handle(body: unknown): Promise<unknown>;
  close(): Promise<void>;
}

export class HostService {
  readonly #host: Host;
  readonly #say: (line: string) => void;
  readonly #faults: FaultHandler | undefined;
  readonly #requestsBySource = new Map<string, number>();
  readonly #inTurn = serialQueue();
  #isAnnounced = false;
  #server: Server | undefined;
  #caPem = "";
  #currentServers: readonly ServerEndpoint[] = [];
  #silentLearner: { readonly id: bigint; readonly sinceMs: number } | undefined;

  constructor(host: Host, say: (line: string) => void, faults?: FaultHandler) {
    this.#host = host;
    this.#say = say;
    this.#faults = faults;
  }

  /** Opens the supervisor port, if this host has one. */
  async listen(): Promise<void> {
    const port = supervisorPort(this.#host.spec);
    if (port === undefined) return;
    const options = { ...(await this.#loadTls()), ...timeouts, requestCert: true, rejectUnauthorized: false };
    this.#server = createServer(
      options,
      jsonListener((request) => this.#handleWithinLimit(request)),
    );
    limitConnections(this.#server, connectionsMax);
    await once(this.#server.listen(port, bindAddress(this.#host.spec)), "listening");
  }

  async close(): Promise<void> {
    this.#server?.close().closeAllConnections();
    await this.#faults?.close();
  }

  /** Renews certificates and updates the servers. A failure of one does not prevent the other. */
  async refresh({ rotate }: { readonly rotate: boolean }): Promise<Topology> {
    const host = this.#host;
    try {
      if (await host.renewCertificates({ rotate })) {
        this.#server?.setSecureContext(await this.#loadTls());
        this.#say("renewed certificates");
      }
    } finally {
      if (!rotate && host.spec.learner !== true) {
        await host.setServers(await (host.spec.role === "server" ? this.#readServers() : host.fetchServers()));
        if (host.spec.role === "server" && !this.#isAnnounced) await this.#announce();
      }
    }
    return host.topology;
  }

  async #announce(): Promise<void> {
    const { name, address, settings } = this.#host.spec;
    if (!this.#currentServers.some((server) => server.name === name)) return;
    const [{ HostRegistry }, { Reservations }] = await Promise.all([
      import("../join/host-registry.ts"),
      import("../join/reservations.ts"),
    ]);
    const reservations = new Reservations(HostRegistry.of(this.#host.topology), Date.now);
    const apiNames = settingList(settings, "tls-san");
    for (const agent of await reservations.announce({ name, role: "server", address, apiNames })) {
      this.#say(
        `warning: the certificate of node ${agent} is valid for a --tls-san of this server, so that node can pose as the API; it will not be renewed`,
      );
    }
    this.#isAnnounced = true;
  }

  async #loadTls(): Promise<{ ca: string; cert: string; key: string }> {
    const { paths, spec } = this.#host;
    const { caPem, certificatePem, keyPem } = await readTls(
      paths,
      `${spec.name}-${spec.role === "server" ? "apiserver" : "kubelet-server"}`,
    );
    this.#caPem = caPem;
    return { ca: caPem, cert: certificatePem, key: keyPem };
  }

  async #handleWithinLimit(request: IncomingMessage): Promise<unknown> {
    const source = request.socket.remoteAddress ?? "";
    const inFlight = (): number => this.#requestsBySource.get(source) ?? 0;
    if (inFlight() >= requestsPerSourceMax)
      throw new HttpFailure(503, `too many requests from ${source} are in flight`);
    this.#requestsBySource.set(source, inFlight() + 1);
    try {
      return await this.#handle(request);
    } finally {
      this.#requestsBySource.set(source, inFlight() - 1);
      if (inFlight() === 0) this.#requestsBySource.delete(source);
    }
  }

  async #handle(request: IncomingMessage): Promise<unknown> {
    const route = `${request.method} ${request.url}`;
    if (route === "POST /v1/faults") return this.#handleFault(request);
    if (this.#host.spec.role !== "server")
      throw new HttpFailure(404, "this host is an agent", "use the address of a server");
    if (route === "GET /v1/info")
      return {
        protocolVersion,
        caPem: this.#caPem,
        nowMs: Date.now(),
        servers: this.#currentServers,
      } satisfies ClusterInfo;
    const action = (["join", "sign", "finish", "abort"] as const).find((name) => route === `POST /v1/${name}`);
    if (action === undefined)
      throw new HttpFailure(404, "not found: this is the supervisor port, not the Kubernetes API");
    const body = await readJson(request, bodyBytesMax);
    const { JoinService } = await import("../join/join-service.ts");
    const { topology } = this.#host;
    const service = new JoinService({ topology, currentServers: () => this.#readServers(), inTurn: this.#inTurn });
    if (action !== "join") return service[action](body);
    const response = await service.join(body);
    const { role, name } = body as JoinRequest;
    this.#say(`admitted ${role} ${name} from ${request.socket.remoteAddress}`);
    return response;
  }

  async #handleFault(request: IncomingMessage): Promise<unknown> {
    const socket = request.socket as TLSSocket;
    if (!socket.authorized || ![socket.getPeerCertificate().subject?.O].flat().includes("system:masters")) {
      throw new HttpFailure(403, "faults need a client certificate in the group system:masters");
    }
    if (this.#faults === undefined)
      throw new HttpFailure(403, `${this.#host.spec.name} does not allow faults`, "start it with --allow-faults");
    return this.#faults.handle(await readJson(request, bodyBytesMax));
  }

  async #readServers(): Promise<readonly ServerEndpoint[]> {
    const { listMembers, endpointsOf } = await import("./membership.ts");
    const members = await listMembers(this.#host).catch((error: unknown) => {
      this.#currentServers = [];
      throw error;
    });
    const servers = endpointsOf(members, this.#host.spec.settings);
    if (servers.length === 0) throw new Error("the store is starting");
    this.#currentServers = servers;
    await this.#watchLearner(members.find(({ isLearner }) => isLearner));
    return servers;
  }

  async #watchLearner(learner: Member | undefined): Promise<void> {
    if (learner === undefined || (await isListening(new URL(learner.peerUrls[0] ?? "")))) {
      this.#silentLearner = undefined;
    } else if (this.#silentLearner?.id !== learner.id) {
      this.#silentLearner = { id: learner.id, sinceMs: performance.now() };
    } else if (performance.now() - this.#silentLearner.sinceMs > abandonedAfterMs) {
      this.#silentLearner = undefined;
      const { removeAbandoned } = await import("./membership.ts");
      if (await removeAbandoned(this.#host, learner))
        this.#say(`removed the learner at ${learner.peerUrls.join()}: it never finished joining`);
    }
  }
}
