// The supervisor's HTTPS port: its limits, and who its callers are. `port-routes.ts` has what it serves.
import { once } from "node:events";
import type { IncomingMessage } from "node:http";
import type { Server } from "node:https";
import type { TLSSocket } from "node:tls";
import { bindAddress, readTls, supervisorPort, type ClientTls } from "@triarch/host-files";
import type { GroupState } from "@triarch/plans";
import { limitConnections } from "@triarch/net";
import {
  clientCertificateOf,
  ClientGuard,
  hasExpired,
  keyPairPaths,
  readLedger,
  revokedFileBeside,
  type ClientCertificate,
} from "@triarch/pki";
import { HttpFailure, jsonListener } from "@triarch/supervisor";
import type { InstalledHost } from "../installed/installed-host.ts";

const connectionsMax = 512;
/** Each request costs the API server a few reads before its caller is known. Past this, a source gets 503 and retries. */
const requestsPerSourceMax = 16;
const timeouts = {
  handshakeTimeout: 10_000,
  headersTimeout: 10_000,
  requestTimeout: 20_000,
  connectionsCheckingInterval: 1_000,
};

export class SupervisorPort {
  readonly #host: InstalledHost;
  readonly #handle: (request: IncomingMessage) => Promise<unknown>;
  readonly #requestsBySource = new Map<string, number>();
  #guard: ClientGuard | undefined;
  #open: { readonly server: Server; readonly address: string; readonly tls: ClientTls } | undefined;

  constructor(host: InstalledHost, handle: (request: IncomingMessage) => Promise<unknown>) {
    this.#host = host;
    this.#handle = handle;
  }

  async state(): Promise<GroupState> {
    if (supervisorPort(this.#host.spec) === undefined) return "empty";
    if (this.#open === undefined) return "absent";
    const tls = await this.#readTls().catch(() => this.#open?.tls);
    const isCurrent =
      JSON.stringify(tls) === JSON.stringify(this.#open.tls) && this.#open.address === bindAddress(this.#host.spec);
    return isCurrent ? "running" : "outdated";
  }

  /** Opens the port, or gives it the current certificate and address. */
  async open(): Promise<void> {
    const { spec } = this.#host;
    const [tls, address] = [await this.#readTls(), bindAddress(spec)];
    const context = { ca: tls.caPem, cert: tls.certificatePem, key: tls.keyPem };
    if (this.#open?.address === address) {
      this.#open.server.setSecureContext(context);
      this.#open = { ...this.#open, tls };
      return;
    }
    this.close();
    const options = { ...context, ...timeouts, requestCert: true, rejectUnauthorized: false };
    const server = this.#host.platform.network.createHttpsServer(
      options,
      jsonListener((request) => this.#handleWithinLimit(request)),
    );
    limitConnections(server, connectionsMax);
    await once(server.listen(supervisorPort(spec), address), "listening");
    const revokedFile = revokedFileBeside(keyPairPaths(this.#host.paths.pki, "ca").certificateFile);
    this.#guard = new ClientGuard(
      { revokedFile, caPem: () => this.#open?.tls.caPem ?? tls.caPem },
      { platform: this.#host.platform },
    );
    this.#guard.watch(server, "keep");
    this.#open = { server, address, tls };
  }

  close(): void {
    this.#guard?.close();
    this.#open?.server.close().closeAllConnections();
    this.#open = undefined;
  }

  #readTls(): Promise<ClientTls> {
    const { paths, spec } = this.#host;
    return readTls(paths, `${spec.name}-${spec.role === "server" ? "apiserver" : "kubelet-server"}`, {
      platform: this.#host.platform,
    });
  }

  /** A removed server can no longer read the members, so this is where it learns of its removal. */
  async #rejectRevoked(caller: ClientCertificate | undefined): Promise<void> {
    if (this.#guard?.isRevoked(caller) !== true) return;
    const ledger = await readLedger(this.#host.paths.pki, this.#host.platform.clock.nowMs(), {
      platform: this.#host.platform,
    });
    const isRemoved = ledger.some((entry) => entry.id === caller?.serialNumber && entry.isRemoved === true);
    throw new HttpFailure(
      401,
      "the client certificate has been revoked",
      undefined,
      isRemoved ? "removed" : "rejected",
    );
  }

  async #handleWithinLimit(request: IncomingMessage): Promise<unknown> {
    const source = request.socket.remoteAddress ?? "";
    const inFlight = (): number => this.#requestsBySource.get(source) ?? 0;
    if (inFlight() >= requestsPerSourceMax)
      throw new HttpFailure(503, `too many requests from ${source} are in flight`);
    this.#requestsBySource.set(source, inFlight() + 1);
    try {
      await this.#rejectRevoked(callerOf(request));
      if (hasExpired(request.socket as TLSSocket, this.#host.platform.clock.nowMs()))
        throw new HttpFailure(401, "the client certificate has expired; check the clocks, or issue a new one");
      return await this.#handle(request);
    } finally {
      this.#requestsBySource.set(source, inFlight() - 1);
      if (inFlight() === 0) this.#requestsBySource.delete(source);
    }
  }
}

/** The caller's client certificate, if the cluster's CA has signed it. */
export function callerOf(request: IncomingMessage): ClientCertificate | undefined {
  return clientCertificateOf(request.socket as TLSSocket);
}

/** For the log. */
export function describeCaller(request: IncomingMessage): string {
  const { commonName = "", serialNumber = "none" } = callerOf(request) ?? {};
  return `${JSON.stringify(commonName)} (serial ${serialNumber}) at ${request.socket.remoteAddress}`;
}

/** The same as fields of a log entry. */
export function callerFields(request: IncomingMessage): object {
  const caller = callerOf(request);
  return { user: caller?.commonName, serialNumber: caller?.serialNumber, remoteAddress: request.socket.remoteAddress };
}

export function isAdministrator(request: IncomingMessage): boolean {
  return callerOf(request)?.organizations.includes("system:masters") === true;
}

/** @throws HttpFailure 403 */
export function requireAdministrator(request: IncomingMessage, what: string): void {
  if (!isAdministrator(request))
    throw new HttpFailure(403, `${what} need a client certificate in the group system:masters`);
}
