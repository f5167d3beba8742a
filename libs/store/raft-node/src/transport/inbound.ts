/** Accepts connections from peers, validates their handshake and reads from them until they close. */
import type { AddressInfo, Server, Socket } from "node:net";
import { assert, type Clock, emptyBytes } from "@triarch/base";
import { limitConnections } from "@triarch/net";
import type { Platform } from "@triarch/platform";
import type { MemberId, Message } from "@triarch/raft";
import type { Logger } from "@triarch/telemetry";
import { decodeMessage } from "../codec/message-codec.ts";
import { DecodeError } from "../codec/varint.ts";
import { transportLimits } from "../limits.ts";
import type { OutgoingSnapshot, PeerTls } from "../types.ts";
import { frame, type Frame, FrameReader, frameTypes } from "./frames.ts";
import {
  decodeHello,
  encodeHelloResponse,
  type Hello,
  type HistoryExchange,
  type Identity,
  lostLogMessage,
  rejectionReason,
  type RemovedMembers,
} from "./handshake.ts";
import { negotiateVersion, supportedVersions } from "./protocol-version.ts";
import { isOverdue, overBudget, type InboundProgress } from "./inbound-progress.ts";
import { PeerRequestHandler } from "./peer-requests.ts";
import { RejectionLog } from "./rejection-log.ts";
import { type ReceivedSnapshot, SnapshotSpool } from "./snapshot-spool.ts";
import { createPeerServer } from "./sockets.ts";
import { serveState } from "./state-transfer.ts";

export interface InboundOptions {
  readonly own: Identity;
  readonly tls: PeerTls | undefined;
  readonly listen: { readonly host: string; readonly port: number };
  /** The file to which an incoming snapshot is written. */
  readonly spoolPath: string;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly removed: RemovedMembers;
  readonly isFresh: () => boolean;
  readonly hasStarted: (id: MemberId) => boolean;
  readonly history?: HistoryExchange | undefined;
  readonly applicationVersion?: number | undefined;
  /** Receives the messages of one socket read, after their sender and recipient have been validated. */
  readonly onMessages: (messages: readonly Message[]) => void;
  /** Called when a complete snapshot is at `spoolPath`. Resolves when Raft has installed or ignored it. */
  readonly onSnapshot: (snapshot: ReceivedSnapshot) => Promise<void>;
  readonly onQuestion: (from: MemberId, payload: Uint8Array) => Promise<Uint8Array>;
  /** Called when `peer` has lost its state and requests a snapshot. Returns the snapshot and its MsgSnap. */
  readonly onStateWanted: (peer: MemberId) => { readonly message: Message; readonly state: OutgoingSnapshot };
  /** Called when the handshake of `peer` has been accepted. */
  readonly onAccepted: (peer: MemberId) => void;
  /** Called when a connection from `peer` has closed. */
  readonly onLost: (peer: MemberId) => void;
}

export class InboundServer {
  readonly #platform: Platform;
  readonly #options: InboundOptions;
  readonly #rejections: RejectionLog;
  readonly #server: Server;
  readonly #sockets = new Map<Socket, InboundProgress>();
  readonly #requestHandlers = new WeakMap<Socket, PeerRequestHandler>();
  readonly #raw = new Set<Socket>();
  #spool: SnapshotSpool | undefined;
  /** Only one requested snapshot is sent at a time. */
  #serving: Promise<void> | undefined;
  #closed = false;

  constructor(platform: Platform, options: InboundOptions) {
    this.#platform = platform;
    this.#options = options;
    const rejections = (this.#rejections = new RejectionLog(options.clock, options.logger));
    this.#server = createPeerServer(
      platform,
      options.tls,
      (socket) => this.#accept(socket),
      (reason, address) => rejections.warn("peer connection rejected: TLS", { address, reason }),
    );
    // Track raw sockets so that closing the server also closes those still in the TLS handshake.
    this.#server.on("connection", (socket: Socket) => {
      this.#raw.add(socket);
      socket.once("close", () => this.#raw.delete(socket));
    });
    limitConnections(this.#server, transportLimits.connectionsMax);
  }

  /** @throws the system error if the address cannot be bound */
  async listen(): Promise<{ readonly host: string; readonly port: number }> {
    const { host, port } = this.#options.listen;
    await new Promise<void>((resolve, reject) => {
      this.#server.once("error", reject);
      this.#server.listen({ host, port }, () => {
        this.#server.off("error", reject);
        resolve();
      });
    });
    this.#server.on("error", (error) => this.#options.logger.error({ error: error.message }, "peer server"));
    return { host, port: (this.#server.address() as AddressInfo).port };
  }

  /** Closes all inbound connections from `peer`. */
  drop(peer: MemberId): void {
    for (const [socket, { hello }] of this.#sockets) if (hello?.memberId === peer) socket.destroy();
  }

  /** Call every `pingIntervalMs`. Closes connections whose other end is silent or too slow. */
  sweep(): void {
    const now = this.#options.clock.monotonicMs();
    // Installing a large snapshot can outlast the sender's stall timeout, so send a pong as a keepalive. Every release
    // ignores pongs on a snapshot connection.
    const installing = this.#spool?.finishing === true ? this.#spool.socket : undefined;
    if (installing?.writable === true && !installing.writableNeedDrain)
      installing.write(frame(frameTypes.pong, emptyBytes));
    for (const [socket, peer] of this.#sockets) {
      // While a snapshot waits for the disk or is being installed, the sender is waiting for this member.
      const isWaiting = socket.isPaused() || (this.#spool?.socket === socket && this.#spool.finishing);
      if (isWaiting) peer.receivedMs = peer.partialSinceMs = now;
      else if (isOverdue(peer, now)) socket.destroy();
    }
  }

  async close(): Promise<void> {
    this.#closed = true;
    const closed = new Promise<void>((resolve) => this.#server.close(() => resolve()));
    for (const socket of [...this.#sockets.keys(), ...this.#raw]) socket.destroy();
    await closed;
    await this.#serving;
    await this.#releaseSpool();
    await this.#platform.files.rm(this.#options.spoolPath, { force: true });
  }

  #accept(socket: Socket): void {
    if (this.#closed) {
      socket.destroy();
      return;
    }
    const openedMs = this.#options.clock.monotonicMs();
    const peer: InboundProgress = {
      hello: undefined,
      openedMs,
      receivedMs: openedMs,
      partialBytes: 0,
      partialSinceMs: 0,
    };
    this.#sockets.set(socket, peer);
    const reader = new FrameReader();
    socket.on("data", (chunk: Uint8Array) => {
      peer.receivedMs = this.#options.clock.monotonicMs();
      if (peer.partialBytes === 0) peer.partialSinceMs = peer.receivedMs;
      const messages: Message[] = [];
      try {
        reader.push(chunk, (received) => {
          peer.partialSinceMs = peer.receivedMs;
          if (peer.hello === undefined) peer.hello = this.#handleHello(socket, received);
          else this.#handleFrame(socket, peer.hello, received, messages);
        });
        this.#holdPartial(peer, reader.bufferedBytes);
      } catch (error) {
        const address = socket.remoteAddress ?? "unknown";
        this.#rejections.warn("peer connection closed: unreadable", { address, error: String(error) });
        socket.destroy();
      }
      if (messages.length > 0) this.#options.onMessages(messages);
    });
    // A "close" event always follows an error.
    socket.on("error", () => undefined);
    socket.on("end", () => socket.destroy());
    socket.on("close", () => {
      this.#sockets.delete(socket);
      if (peer.hello === undefined) return;
      if (peer.hello.kind === "snapshot") void this.#abandonSpool(socket);
      else if (peer.hello.kind === "state") return;
      else if (!this.#closed && !this.#isReplaced(peer)) this.#options.onLost(peer.hello.memberId);
    });
  }

  /** Whether the same peer has opened a later connection of the same kind. */
  #isReplaced({ hello, openedMs }: InboundProgress): boolean {
    const later = [...this.#sockets.values()].filter((other) => other.openedMs > openedMs);
    return later.some((other) => other.hello?.memberId === hello?.memberId && other.hello?.kind === hello?.kind);
  }

  /** @throws DecodeError */
  #holdPartial(peer: InboundProgress, partialBytes: number): void {
    const hasGrown = partialBytes > peer.partialBytes;
    peer.partialBytes = partialBytes;
    if (!hasGrown) return;
    if (peer.hello === undefined && partialBytes > transportLimits.helloBytesMax) {
      throw new DecodeError("the hello is too large");
    }
    const largest = overBudget(this.#sockets);
    if (largest === undefined) return;
    this.#sockets.delete(largest);
    largest.destroy();
  }

  /** @returns the hello if the peer is accepted */
  #handleHello(socket: Socket, received: Frame): Hello | undefined {
    const { own, removed, spoolPath } = this.#options;
    if (received.type !== frameTypes.hello) throw new DecodeError("the first frame is not a hello");
    const hello = decodeHello(received.bytes.subarray(received.start, received.end));
    let refusal = rejectionReason(hello, own, removed);
    const lostLog = refusal === "" && hello.fresh === true && this.#options.hasStarted(hello.memberId);
    if (lostLog) refusal = lostLogMessage(hello.memberId);
    const history = refusal === "" ? this.#options.history?.summaryFor(hello.memberId) : undefined;
    // A member without a log leaves the verdict to the dialer, which knows whether it ever had one.
    const isCompared = (hello.kind === "control" || hello.kind === "bulk") && !this.#options.isFresh();
    if (refusal === "" && isCompared)
      refusal = this.#options.history?.rejectionReason(hello.memberId, hello.history) ?? "";
    if (refusal === "" && hello.kind === "snapshot" && this.#spool !== undefined)
      refusal = "another snapshot is arriving";
    if (refusal === "" && hello.kind === "state" && this.#serving !== undefined)
      refusal = "another snapshot is being sent";
    const helloResponse = frame(
      frameTypes.helloResponse,
      encodeHelloResponse({
        version: negotiateVersion(hello) ?? supportedVersions.version,
        ...own,
        refusal,
        history,
        applicationVersion: this.#options.applicationVersion,
        removed: refusal !== "" && removed.has(hello.memberId),
        ...(lostLog ? { lostLog } : {}),
        ...(this.#options.isFresh() ? { fresh: true } : {}),
      }),
    );
    if (refusal !== "") {
      const address = socket.remoteAddress ?? "unknown";
      this.#rejections.warn("peer rejected", { address, peer: hello.memberId.toString(16), reason: refusal });
      socket.end(helloResponse);
      return undefined;
    }
    if (hello.kind === "snapshot") this.#spool = new SnapshotSpool(this.#platform, spoolPath, socket);
    socket.write(helloResponse);
    if (hello.kind === "state") this.#serving = this.#serve(socket, hello.memberId);
    else this.#options.onAccepted(hello.memberId);
    return hello;
  }

  async #serve(socket: Socket, peer: MemberId): Promise<void> {
    const { logger, onStateWanted } = this.#options;
    const fields = { peer: peer.toString(16) };
    try {
      const { message, state } = onStateWanted(peer);
      logger.info({ ...fields, index: state.index }, "sending snapshot to recovering member");
      await serveState(socket, message, state.chunks);
    } catch (error) {
      logger.warn({ ...fields, error }, "failed to send snapshot to recovering member");
      socket.destroy();
    } finally {
      this.#serving = undefined;
    }
  }

  #handleFrame(socket: Socket, hello: Hello, received: Frame, messages: Message[]): void {
    const { type, bytes, start, end } = received;
    if (type === frameTypes.message) {
      const message = decodeMessage(bytes, start, end);
      if (message.to !== this.#options.own.memberId) throw new DecodeError(`a message for ${message.to.toString(16)}`);
      // In a MsgTransferLeader, `from` names the transferee rather than the sender.
      if (message.from !== hello.memberId && message.type !== "MsgTransferLeader") {
        throw new DecodeError(`a message in the name of ${message.from.toString(16)}`);
      }
      if (hello.kind !== "snapshot") messages.push(message);
      else this.#spoolOf(socket).begin(message);
    } else if (type === frameTypes.ping) {
      this.#options.history?.heard(hello.memberId, bytes.subarray(start, end));
      // No release looks for silence on a bulk connection.
      if (hello.kind !== "bulk") socket.write(frame(frameTypes.pong, emptyBytes));
    } else if (type === frameTypes.request && hello.kind === "bulk") {
      this.#requestHandlerOf(socket, hello.memberId).receive(bytes.subarray(start, end));
    } else if (type === frameTypes.snapshotChunk && hello.kind === "snapshot") {
      this.#spoolOf(socket).chunk(bytes.slice(start, end));
    } else if (type === frameTypes.snapshotEnd && hello.kind === "snapshot") {
      void this.#finishSpool(socket, bytes.slice(start, end));
    } else {
      throw new DecodeError(`frame type ${type} on a ${hello.kind} connection`);
    }
  }

  #requestHandlerOf(socket: Socket, peer: MemberId): PeerRequestHandler {
    let handler = this.#requestHandlers.get(socket);
    if (handler === undefined) {
      handler = new PeerRequestHandler({
        handle: (payload) => this.#options.onQuestion(peer, payload),
        send: (reply) => {
          if (!socket.destroyed) socket.write(frame(frameTypes.reply, reply));
        },
      });
      this.#requestHandlers.set(socket, handler);
    }
    return handler;
  }

  #spoolOf(socket: Socket): SnapshotSpool {
    const spool = this.#spool;
    assert(spool !== undefined && spool.socket === socket, "a snapshot connection has a spool");
    return spool;
  }

  async #finishSpool(socket: Socket, checksum: Uint8Array): Promise<void> {
    try {
      const received = await this.#spoolOf(socket).finish(checksum);
      await this.#options.onSnapshot(received);
      socket.write(frame(frameTypes.snapshotTaken, emptyBytes));
    } catch (error) {
      this.#options.logger.warn({ error }, "an arriving snapshot was dropped");
      socket.destroy();
    } finally {
      await this.#releaseSpool();
    }
  }

  /** Discards a partial snapshot when its connection closes. A complete one is kept until Raft has handled it. */
  async #abandonSpool(socket: Socket): Promise<void> {
    if (this.#spool?.socket === socket && !this.#spool.finishing) await this.#releaseSpool();
  }

  async #releaseSpool(): Promise<void> {
    const spool = this.#spool;
    await spool?.close();
    if (this.#spool === spool) this.#spool = undefined;
  }
}
