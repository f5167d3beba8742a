import { checkServerIdentity, type ConnectionOptions, type PeerCertificate } from "node:tls";
import { assert } from "@triarch/base";
import { codedError } from "../errors.ts";
import type { Host } from "../host.ts";
import { BaseSocket } from "../tcp/base-socket.ts";
import { connectTcp, type ConnectOptions } from "../tcp/socket.ts";
import { parseCertificate } from "./certificate.ts";
import { contextOf, type SecureContext } from "./context.ts";
import { protocolsOf, sslError, TlsSocket, type HandshakeRecord } from "./socket.ts";
import { verifyChain } from "./verify.ts";

export type TlsConnectOptions = ConnectOptions & Omit<ConnectionOptions, keyof ConnectOptions>;

export function connectTls(host: Host, options: TlsConnectOptions): TlsSocket {
  const context = contextOf(options);
  const raw = options.socket ?? connectTcp(host, { ...options, timeout: undefined, signal: undefined });
  assert(raw instanceof BaseSocket, "the socket belongs to the simulated network");
  return new ClientTlsSocket(raw, context, options, host.wallMs);
}

class ClientTlsSocket extends TlsSocket {
  readonly #options: TlsConnectOptions;
  readonly #wallMs: () => number;

  constructor(raw: BaseSocket, context: SecureContext, options: TlsConnectOptions, wallMs: () => number) {
    super(raw, context);
    this.#options = options;
    this.#wallMs = wallMs;
    this.servername = options.servername || false;
    raw.once("connect", () => this.emit("connect"));
    this.sendRecord({
      kind: "clientHello",
      protocols: protocolsOf(options.ALPNProtocols),
      servername: this.servername,
    });
    if (options.timeout !== undefined) this.setTimeout(options.timeout);
    this.destroyOnAbort(options.signal);
  }

  protected hangUpError(): Error {
    return codedError("ECONNRESET", "Client network socket disconnected before secure TLS connection was established");
  }

  protected onRecord(record: HandshakeRecord): void {
    if (record.kind === "serverHello") this.#onServerHello(record);
    else if (record.kind === "accepted") this.expectsRecord = false;
    else this.destroy(sslError(record.kind === "alert" ? record.reason : "unexpected message"));
  }

  #onServerHello({ chain, protocol, requestsCertificate }: HandshakeRecord & { kind: "serverHello" }): void {
    this.peerChain = chain.map(parseCertificate);
    this.alpnProtocol = protocol;
    const error = verifyChain(this.peerChain, this.context, "server", this.#wallMs()) ?? this.#checkIdentity();
    this.authorized = !error;
    if (error) {
      this.authorizationError = (error as NodeJS.ErrnoException).code ?? error.message;
      if (this.#options.rejectUnauthorized !== false) return void this.destroy(error);
    }
    this.sendRecord({ kind: "finished", chain: requestsCertificate ? this.ownChain() : [] });
    this.completeHandshake();
    this.emit("secureConnect");
  }

  #checkIdentity(): Error | undefined {
    const { servername, host, checkServerIdentity: check = checkServerIdentity } = this.#options;
    return check(servername || host || "localhost", this.getPeerCertificate(true) as PeerCertificate);
  }
}
