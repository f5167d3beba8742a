// TLS without encryption. The handshake has the round trips of TLS 1.3, and after it the bytes pass unchanged:
//
//   client: clientHello             finished, data ...
//   server:             serverHello                    accepted or alert, data ...
//
// A record is the byte 0x16, a 32-bit length, and JSON.
import type { X509Certificate } from "node:crypto";
import type { DetailedPeerCertificate, PeerCertificate, TlsOptions } from "node:tls";
import { codedError } from "../errors.ts";
import type { IpAddress } from "../kernel/addresses.ts";
import { BaseSocket, type Callback } from "../tcp/base-socket.ts";
import type { Certificate } from "./certificate.ts";
import { linkIssuers, type SecureContext } from "./context.ts";

const handshakeRecordType = 0x16;
const recordHeaderBytes = 5;

export type HandshakeRecord =
  | { readonly kind: "clientHello"; readonly protocols: readonly string[]; readonly servername: string | false }
  | {
      readonly kind: "serverHello";
      readonly protocol: string | false;
      readonly chain: readonly string[];
      readonly requestsCertificate: boolean;
    }
  | { readonly kind: "finished"; readonly chain: readonly string[] }
  | { readonly kind: "accepted" }
  | { readonly kind: "alert"; readonly reason: string };

/** For example, "wrong version number" has the code ERR_SSL_WRONG_VERSION_NUMBER. */
export function sslError(reason: string): Error {
  const code = `ERR_SSL_${reason.toUpperCase().replaceAll(" ", "_")}`;
  return Object.assign(codedError(code, `SSL routines::${reason}`), { library: "SSL routines", reason });
}

export function protocolsOf(protocols: TlsOptions["ALPNProtocols"]): readonly string[] {
  return Array.isArray(protocols) ? protocols.map(String) : [];
}

export abstract class TlsSocket extends BaseSocket {
  readonly encrypted = true;
  authorized = false;
  authorizationError: string | null = null;
  alpnProtocol: string | false | null = null;
  servername: string | false | null = null;
  secureConnecting = true;
  protected readonly context: SecureContext;
  protected peerChain: readonly Certificate[] = [];
  protected expectsRecord = true;
  readonly #raw: BaseSocket;
  #partialRecord: Buffer | undefined;
  /** The write or the end that waits for the handshake. */
  #held: { readonly resume: () => void; readonly callback: Callback } | undefined;

  constructor(raw: BaseSocket, context: SecureContext) {
    super(raw.task, raw.allowHalfOpen);
    this.#raw = raw;
    this.context = context;
    raw.allowHalfOpen = true;
    raw.on("data", (data: Buffer) => this.#onData(data)).resume();
    raw.on("end", () => (this.secureConnecting ? this.destroy(this.hangUpError()) : this.deliverEnd()));
    raw.on("error", (error) => this.destroy(error));
    // After an orderly close, the reader still gets the buffered data.
    raw.on("close", () => (raw.readableEnded && raw.writableFinished) || this.destroy());
  }

  protected abstract onRecord(record: HandshakeRecord): void;
  protected abstract hangUpError(): Error;

  get connecting(): boolean {
    return this.#raw.connecting;
  }

  get local(): IpAddress | undefined {
    return this.#raw.local;
  }

  get remote(): IpAddress | undefined {
    return this.#raw.remote;
  }

  setKeepAlive(enable?: boolean, initialDelayMs?: number): this {
    this.#raw.setKeepAlive(enable, initialDelayMs);
    return this;
  }

  resetAndDestroy(): this {
    this.#raw.resetAndDestroy();
    return this.destroy();
  }

  getProtocol(): string | null {
    return this.destroyed ? null : "TLSv1.3";
  }

  getPeerX509Certificate(): X509Certificate | undefined {
    return this.peerChain[0]?.x509;
  }

  getPeerCertificate(detailed = false): Partial<DetailedPeerCertificate> | null {
    if (this.destroyed) return null;
    const [leaf] = this.peerChain;
    if (leaf === undefined) return {};
    if (!detailed) return leaf.toPeerCertificate();
    let issuer: PeerCertificate | undefined;
    for (const certificate of linkIssuers(leaf, [...this.peerChain, ...this.context.trusted]).toReversed()) {
      const link = certificate.toPeerCertificate();
      const issuerCertificate = certificate.isSelfSigned ? link : issuer;
      issuer = Object.assign(link, issuerCertificate && { issuerCertificate });
    }
    return issuer ?? {};
  }

  override _read(): void {
    this.#raw.resume();
  }

  override _final(callback: Callback): void {
    if (this.secureConnecting) this.#held = { resume: () => this._final(callback), callback };
    else this.#raw.end(() => callback());
  }

  protected send(data: Buffer, callback: Callback): void {
    if (this.secureConnecting) this.#held = { resume: () => this.send(data, callback), callback };
    else if (!this.#raw.destroyed) this.#raw.write(data, callback);
    else {
      this.destroy(this.#raw.errored ?? undefined);
      callback(sslError("protocol is shutdown"));
    }
  }

  protected release(): void {
    this.#raw.destroy();
    if (this.#held !== undefined) process.nextTick(this.#held.callback, this.hangUpError());
  }

  protected sendRecord(record: HandshakeRecord): void {
    const body = Buffer.from(JSON.stringify(record));
    const header = Buffer.alloc(recordHeaderBytes, handshakeRecordType);
    header.writeUInt32BE(body.length, 1);
    this.#raw.write(Buffer.concat([header, body]));
  }

  protected ownChain(): string[] {
    return this.context.chain.map(({ pem }) => pem);
  }

  protected completeHandshake(): void {
    const held = this.#held;
    this.#held = undefined;
    this.secureConnecting = false;
    held?.resume();
  }

  #onData(chunk: Buffer): void {
    let data = this.#partialRecord === undefined ? chunk : Buffer.concat([this.#partialRecord, chunk]);
    this.#partialRecord = undefined;
    while (this.expectsRecord && data.length > 0 && !this.destroyed) {
      if (data[0] !== handshakeRecordType) {
        const isHttp = /^(GET|POST|HEAD|PUT) /.test(data.toString("latin1", 0, 5));
        return void this.destroy(sslError(isHttp ? "http request" : "wrong version number"));
      }
      const end = data.length < recordHeaderBytes ? Infinity : recordHeaderBytes + data.readUInt32BE(1);
      if (data.length < end) {
        this.#partialRecord = data;
        return;
      }
      this.markActive();
      this.onRecord(JSON.parse(data.toString("utf8", recordHeaderBytes, end)) as HandshakeRecord);
      data = data.subarray(end);
    }
    if (data.length > 0 && !this.destroyed && !this.deliver(data)) this.#raw.pause();
  }
}
