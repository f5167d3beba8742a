/**
 * One connection from this member to a peer, redialed whenever it closes. Messages flow only toward the peer, which
 * sends back the handshake response, pongs and replies to peer requests.
 *
 * At most `sendQueueFramesMax` batches and `sendQueueBytesMax` bytes are queued in the socket. Beyond either limit, or
 * while disconnected, `send` drops the data and returns false.
 */
import type { Socket } from "node:net";
import { backoffDelayMs, emptyBytes, lossAllowanceMs } from "@triarch/base";
import type { Clock, Rng, RoundTrips } from "@triarch/base";
import type { Platform, PlatformTimer } from "@triarch/platform";
import type { MemberId } from "@triarch/raft";
import type { Logger } from "@triarch/telemetry";
import { transportLimits } from "../limits.ts";
import type { PeerTls, RaftNodeLimits } from "../types.ts";
import { frame, FrameReader, frameTypes } from "./frames.ts";
import { decodeHelloResponse, encodeHello, lostLogMessage } from "./handshake.ts";
import { negotiateVersion, supportedVersions, versionSkewMessage } from "./protocol-version.ts";
import type { ConnectionKind, HistoryExchange, Identity } from "./handshake.ts";
import { dial } from "./sockets.ts";

export interface OutboundOptions {
  readonly own: Identity;
  readonly peer: MemberId;
  readonly kind: ConnectionKind;
  readonly peerUrl: () => string | undefined;
  readonly tls: PeerTls | undefined;
  readonly limits: RaftNodeLimits;
  readonly clock: Clock;
  readonly rng: Rng;
  readonly logger: Logger;
  /** Of the peer. A control connection adds the times of its TCP handshake and its pings. */
  readonly roundTrips: RoundTrips;
  readonly onRoundTrip: () => void;
  readonly onOpen: () => void;
  /** Receives the payload of a reply to a peer request. The bytes are valid only until the call returns. */
  readonly onReply: (reply: Uint8Array) => void;
  readonly isFresh: () => boolean;
  readonly hasStarted: (id: MemberId) => boolean;
  readonly history?: HistoryExchange | undefined;
  /** Called when the peer has permanently rejected this member. */
  readonly onTurnedAway: (why: "removed" | "lostLog", refusal: string) => void;
  /** Called when an established connection has closed. */
  readonly onLost: () => void;
  /** Called when nothing is listening at the peer's address. */
  readonly onConnectionRefused: () => void;
}

type State =
  | { readonly kind: "dialing"; readonly socket: Socket; readonly timer: PlatformTimer }
  | { readonly kind: "open"; readonly socket: Socket; readonly openedMs: number; readonly applicationVersion: number }
  | { readonly kind: "backoff"; readonly timer: PlatformTimer }
  | { readonly kind: "closed" };

export class OutboundConnection {
  readonly #platform: Platform;
  readonly #options: OutboundOptions;
  #state: State = { kind: "closed" };
  #attempt = 0;
  #queuedFrames = 0;
  #receivedMs = 0;
  /** Of the pings that await their pong, oldest first. `endIfSilent` bounds them. */
  #pingedAtMs: number[] = [];
  /** Why the last attempt failed. The same reason is logged once, not on every attempt. */
  #lastFailure = "";
  #refusal = "";
  #dialedCertificate: string | undefined;

  constructor(platform: Platform, options: OutboundOptions) {
    this.#platform = platform;
    this.#options = options;
  }

  get state(): "connecting" | "connected" | "refused" | "backoff" {
    if (this.#state.kind === "open") return "connected";
    if (this.#refusal !== "") return "refused";
    return this.#state.kind === "dialing" ? "connecting" : "backoff";
  }

  /** False from the moment of a reset, although the state changes only with the socket's "close" event. */
  get isOpen(): boolean {
    return this.#state.kind === "open" && !this.#state.socket.destroyed;
  }

  get hasOldCertificate(): boolean {
    return this.isOpen && this.#dialedCertificate !== this.#options.tls?.cert;
  }

  /** What the peer announced on this connection, or 0 if it announced none. Undefined unless the connection is open. */
  get applicationVersion(): number | undefined {
    return this.#state.kind === "open" && this.isOpen ? this.#state.applicationVersion : undefined;
  }

  get refusal(): string {
    return this.#refusal;
  }

  start(): void {
    this.#dial();
  }

  /** @returns false when the bytes were dropped */
  send(bytes: Uint8Array): boolean {
    if (this.#state.kind !== "open") return false;
    const { socket } = this.#state;
    const { sendQueueBytesMax, sendQueueFramesMax } = this.#options.limits;
    if (this.#queuedFrames >= sendQueueFramesMax || socket.writableLength + bytes.length > sendQueueBytesMax)
      return false;
    this.#queuedFrames += 1;
    socket.write(bytes, () => (this.#queuedFrames -= 1));
    return true;
  }

  /** Call every `pingIntervalMs`, because the peer closes idle connections. */
  ping(): void {
    const { kind, history, clock } = this.#options;
    const payload = (kind === "control" ? history?.announcement() : undefined) ?? emptyBytes;
    if (this.send(frame(frameTypes.ping, payload)) && kind === "control") this.#pingedAtMs.push(clock.monotonicMs());
  }

  /** Call every `pingIntervalMs`. Resets a connection that is still open but whose peer has stopped responding. */
  endIfSilent(): void {
    const { clock, roundTrips } = this.#options;
    const { silenceMaxMs, silenceLosses } = transportLimits;
    const limitMs = silenceMaxMs + silenceLosses * lossAllowanceMs(roundTrips.distanceMs);
    if (clock.monotonicMs() - this.#receivedMs > limitMs) this.reset(`no response for ${limitMs} ms`);
  }

  /** Skips the remaining backoff. Call when the peer is known to be up. */
  redialNow(): void {
    if (this.#state.kind !== "backoff") return;
    this.#state.timer.cancel();
    this.#dial();
  }

  /** Closes an open connection, which is then redialed. */
  reset(reason: string): void {
    if (this.#state.kind === "open") this.#state.socket.destroy(new Error(reason));
  }

  close(): void {
    const state = this.#state;
    this.#state = { kind: "closed" };
    if (state.kind === "dialing" || state.kind === "backoff") state.timer.cancel();
    if (state.kind === "dialing" || state.kind === "open") state.socket.destroy();
  }

  #dial(): void {
    const url = this.#options.peerUrl();
    if (url === undefined) return this.#backOff("its address is not known");
    const { own, peer, kind, tls, isFresh } = this.#options;
    this.#dialedCertificate = tls?.cert;
    let socket: Socket;
    try {
      socket = dial(this.#platform, url, tls, () => {
        const state = { fresh: isFresh(), history: this.#options.history?.summaryFor(peer) };
        socket.write(frame(frameTypes.hello, encodeHello({ ...supportedVersions, ...own, to: peer, kind, ...state })));
      });
    } catch (error) {
      return this.#backOff(`${url} cannot be dialed: ${String(error)}`);
    }
    const dialedAtMs = this.#options.clock.monotonicMs();
    this.#awaitHandshake(socket, transportLimits.dialTimeoutMs);
    socket.once("connect", () => {
      if (this.#state.kind !== "dialing") return;
      this.#state.timer.cancel();
      this.#awaitHandshake(socket, transportLimits.tlsHandshakeTimeoutMs);
      if (kind === "control") this.#observeRoundTrip(dialedAtMs);
    });
    this.#listen(socket, url);
  }

  #awaitHandshake(socket: Socket, timeoutMs: number): void {
    const timer = this.#platform.timers.after(timeoutMs, () => socket.destroy(new Error("request timed out")));
    this.#state = { kind: "dialing", socket, timer };
  }

  #observeRoundTrip(sentAtMs: number | undefined): void {
    if (sentAtMs === undefined) return;
    const { clock, roundTrips, onRoundTrip } = this.#options;
    roundTrips.observe(clock.monotonicMs() - sentAtMs);
    onRoundTrip();
  }

  #listen(socket: Socket, url: string): void {
    const reader = new FrameReader();
    let failure: NodeJS.ErrnoException | undefined;
    socket.on("data", (chunk: Uint8Array) => {
      try {
        reader.push(chunk, ({ type, bytes, start, end }) => {
          this.#receivedMs = this.#options.clock.monotonicMs();
          if (type === frameTypes.helloResponse) this.#handleHelloResponse(socket, bytes.subarray(start, end));
          else if (type === frameTypes.reply) this.#options.onReply(bytes.subarray(start, end));
          else if (type === frameTypes.pong) this.#observeRoundTrip(this.#pingedAtMs.shift());
        });
      } catch (error) {
        socket.destroy(error as Error);
      }
    });
    socket.on("error", (error: NodeJS.ErrnoException) => (failure = error));
    // The peer sends nothing after its FIN, so a half-open connection is useless.
    socket.on("end", () => socket.destroy());
    socket.on("close", () => {
      const state = this.#state;
      if (state.kind === "closed") return;
      if (state.kind === "dialing") state.timer.cancel();
      const openedMs = state.kind === "open" ? state.openedMs : undefined;
      if (openedMs !== undefined) this.#options.onLost();
      else if (failure?.code === "ECONNREFUSED") this.#options.onConnectionRefused();
      if (this.#state.kind === "closed") return; // by the callback
      // Redial a long-lived connection immediately, but back off if connections keep closing.
      const now = this.#options.clock.monotonicMs();
      if (openedMs !== undefined && now - openedMs > transportLimits.backoffMaxMs) {
        this.#attempt = 0;
        if (failure === undefined) return this.#dial();
      }
      this.#backOff(`${url}: ${this.#refusal || (failure?.message ?? "the connection was closed")}`);
    });
  }

  #handleHelloResponse(socket: Socket, payload: Uint8Array): void {
    if (this.#state.kind !== "dialing" || this.#state.socket !== socket) return;
    const helloResponse = decodeHelloResponse(payload);
    const { own, peer } = this.#options;
    this.#refusal = helloResponse.refusal;
    if (
      helloResponse.refusal === "" &&
      (helloResponse.clusterId !== own.clusterId || helloResponse.memberId !== peer)
    ) {
      this.#refusal = `a different member is at that address: ${helloResponse.memberId.toString(16)} of cluster ${helloResponse.clusterId.toString(16)}`;
    }
    if (this.#refusal === "" && negotiateVersion(helloResponse) === undefined)
      this.#refusal = versionSkewMessage(helloResponse);
    if (this.#refusal === "" && helloResponse.fresh === true && this.#options.hasStarted(peer))
      this.#refusal = lostLogMessage(peer);
    if (helloResponse.history !== undefined && helloResponse.clusterId === own.clusterId) {
      const reason = this.#options.history?.rejectionReason(helloResponse.memberId, helloResponse.history);
      this.#refusal ||= reason ?? "";
    }
    if (this.#refusal !== "") {
      socket.destroy();
      const isOurs = helloResponse.clusterId === own.clusterId;
      if (isOurs && helloResponse.removed) this.#options.onTurnedAway("removed", helloResponse.refusal);
      if (isOurs && helloResponse.lostLog === true) this.#options.onTurnedAway("lostLog", helloResponse.refusal);
      return;
    }
    this.#state.timer.cancel();
    const { applicationVersion = 0 } = helloResponse;
    this.#state = { kind: "open", socket, openedMs: this.#options.clock.monotonicMs(), applicationVersion };
    this.#queuedFrames = 0;
    this.#pingedAtMs = [];
    if (this.#lastFailure !== "") this.#log("info", "reconnected to peer");
    this.#lastFailure = "";
    this.#options.onOpen();
  }

  #backOff(reason: string): void {
    const { backoffStartMs, backoffMaxMs } = transportLimits;
    if (reason !== this.#lastFailure)
      this.#log(this.#refusal === "" ? "info" : "error", `peer not connected: ${reason}`);
    this.#lastFailure = reason;
    const delayMs = backoffDelayMs(this.#attempt, { firstMs: backoffStartMs, maxMs: backoffMaxMs });
    this.#attempt = Math.min(this.#attempt + 1, 16);
    const jitteredMs = delayMs * (0.75 + this.#options.rng.next() / 2);
    this.#state = { kind: "backoff", timer: this.#platform.timers.after(jitteredMs, () => this.#dial()) };
  }

  #log(level: "info" | "error", text: string): void {
    this.#options.logger[level]({ peer: this.#options.peer.toString(16), connection: this.#options.kind }, text);
  }
}
