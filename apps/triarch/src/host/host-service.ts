// What a host's supervisor does besides running processes: it serves the supervisor port, renews certificates and follows
// the list of servers.
import { once } from "node:events";
import type { IncomingMessage } from "node:http";
import { createServer, type Server } from "node:https";
import type { TLSSocket } from "node:tls";
import { isListening } from "../cluster/ports.ts";
import type { Topology } from "../cluster/topology.ts";
import { readTls } from "../data-dir/admin-access.ts";
import { HttpFailure, jsonListener, readJson } from "../http-json.ts";
import type { Body } from "../join/join-service.ts";
import { protocolVersion, type ClusterInfo } from "../join/protocol.ts";
import type { ServerEndpoint } from "./host-spec.ts";
import { bindAddress, supervisorPort } from "./host-topology.ts";
import type { Host } from "./host.ts";
import type { Member } from "./membership.ts";

/** Further connections are closed at once. */
const connectionsMax = 512;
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
    const limits = { handshakeTimeout: 10_000, headersTimeout: 10_000, requestTimeout: 20_000 };
    const options = { ...(await this.#loadTls()), ...limits, requestCert: true, rejectUnauthorized: false };
    this.#server = createServer(
      options,
      jsonListener((request) => this.#handle(request)),
    );
    this.#server.maxConnections = connectionsMax;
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
      }
    }
    return host.topology;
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
    const body = Object(await readJson(request)) as Body;
    const service = new (await import("../join/join-service.ts")).JoinService(this.#host.topology);
    if (action !== "join") return service[action](body);
    const response = await service.join(body, () => this.#readServers());
    this.#say(`admitted ${String(body["role"])} ${String(body["name"])} from ${request.socket.remoteAddress}`);
    return response;
  }

  async #handleFault(request: IncomingMessage): Promise<unknown> {
    const socket = request.socket as TLSSocket;
    if (!socket.authorized || ![socket.getPeerCertificate().subject?.O].flat().includes("system:masters")) {
      throw new HttpFailure(403, "faults need a client certificate in the group system:masters");
    }
    if (this.#faults === undefined)
      throw new HttpFailure(403, `${this.#host.spec.name} does not allow faults`, "start it with --allow-faults");
    return this.#faults.handle(await readJson(request));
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
