// Replaces the TLS layer of one of Node's TLS servers. Its "secureConnection" listeners stay Node's.
import type { SecureContextOptions, Server, TlsOptions } from "node:tls";
import type { Timer } from "@triarch/base";
import { codedError } from "../errors.ts";
import type { Host } from "../host.ts";
import type { BaseSocket } from "../tcp/base-socket.ts";
import { parseCertificate } from "./certificate.ts";
import { SecureContext } from "./context.ts";
import { protocolsOf, sslError, TlsSocket, type HandshakeRecord } from "./socket.ts";
import { verifyChain } from "./verify.ts";

const handshakeTimeoutMsDefault = 120_000;

/** For Node's constructor, which would spend milliseconds on keys that it never uses. */
export function withoutCredentials<O extends SecureContextOptions>(options: O): O {
  return { ...options, ca: undefined, cert: undefined, key: undefined };
}

export function acceptTls<S extends Server>(host: Host, server: S, options: TlsOptions): S {
  let context: SecureContext;
  const setSecureContext = (next: SecureContextOptions): void => {
    // Node's server drops this option too.
    context = new SecureContext({ ...next, allowPartialTrustChain: false });
    Object.assign(server, { _sharedCreds: context });
  };
  setSecureContext(options);
  server.removeAllListeners("connection");
  server.on("connection", (raw: unknown) => new ServerTlsSocket(raw as BaseSocket, context, server, options, host));
  return Object.assign(server, { setSecureContext });
}

class ServerTlsSocket extends TlsSocket {
  readonly #server: Server;
  readonly #options: TlsOptions;
  readonly #wallMs: () => number;
  readonly #handshakeTimer: Timer;
  #hasReportedError = false;

  constructor(raw: BaseSocket, context: SecureContext, server: Server, options: TlsOptions, { task, wallMs }: Host) {
    super(raw, context);
    this.#server = server;
    this.#options = options;
    this.#wallMs = wallMs;
    // As in Node, the timeout leaves the socket open.
    this.#handshakeTimer = task.after(options.handshakeTimeout || handshakeTimeoutMsDefault, () =>
      this.#report(codedError("ERR_TLS_HANDSHAKE_TIMEOUT", "TLS handshake timeout")),
    );
    this.on("error", this.#report).once("close", () => this.#report(this.hangUpError()));
  }

  protected hangUpError(): Error {
    return codedError("ECONNRESET", "socket hang up");
  }

  protected onRecord(record: HandshakeRecord): void {
    if (record.kind === "clientHello") this.#onClientHello(record);
    else if (record.kind === "finished") this.#onFinished(record.chain);
    else this.destroy(sslError("unexpected message"));
  }

  #onClientHello({ protocols, servername }: HandshakeRecord & { kind: "clientHello" }): void {
    const offered = protocolsOf(this.#options.ALPNProtocols);
    const protocol = offered.find((name) => protocols.includes(name)) ?? false;
    if (this.context.chain.length === 0) return this.#abort("no shared cipher", "ssl/tls alert handshake failure");
    if (protocol === false && offered.length > 0 && protocols.length > 0) {
      return this.#abort("no application protocol", "tlsv1 alert no application protocol");
    }
    this.alpnProtocol = protocol;
    this.servername = servername;
    const requestsCertificate = this.#options.requestCert === true;
    this.sendRecord({ kind: "serverHello", protocol, chain: this.ownChain(), requestsCertificate });
  }

  #onFinished(chain: readonly string[]): void {
    this.expectsRecord = false;
    if (this.#options.requestCert === true) this.#verifyClient(chain);
    if (this.destroyed) return;
    this.#handshakeTimer.cancel();
    this.off("error", this.#report);
    this.sendRecord({ kind: "accepted" });
    this.completeHandshake();
    this.#server.emit("secureConnection", this);
  }

  #verifyClient(chain: readonly string[]): void {
    const isRequired = this.#options.rejectUnauthorized !== false;
    if (chain.length === 0) {
      this.authorizationError = "UNABLE_TO_GET_ISSUER_CERT";
      if (isRequired) this.#abort("peer did not return a certificate", "tlsv13 alert certificate required");
      return;
    }
    this.peerChain = chain.map(parseCertificate);
    const error: NodeJS.ErrnoException | undefined = verifyChain(
      this.peerChain,
      this.context,
      "client",
      this.#wallMs(),
    );
    this.authorized = error === undefined;
    this.authorizationError = error?.code ?? null;
    if (!this.authorized && isRequired) this.destroy();
  }

  #abort(reason: string, alert: string): void {
    this.sendRecord({ kind: "alert", reason: alert });
    this.destroy(sslError(reason));
  }

  readonly #report = (error: Error): void => {
    if (!this.secureConnecting || this.#hasReportedError) return;
    this.#hasReportedError = true;
    this.#handshakeTimer.cancel();
    this.#server.emit("tlsClientError", error, this);
  };
}
