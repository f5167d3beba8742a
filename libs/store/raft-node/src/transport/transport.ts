/**
 * Exchanges messages with the other members. There are two connections to each peer: `control` for messages that must
 * never queue behind data (votes, heartbeats, acknowledgements) and `bulk` for data. A snapshot uses a temporary third
 * connection. Delivery is not guaranteed, and messages on different connections may be reordered. Known losses are
 * reported so that Raft probes the peer again.
 */
import { assert, RoundTrips } from "@triarch/base";
import type { Clock, Rng, Timer, Timers } from "@triarch/base";
import type { Platform } from "@triarch/platform";
import type { MemberId, Message } from "@triarch/raft";
import type { Logger } from "@triarch/telemetry";
import { transportLimits } from "../limits.ts";
import type { OutgoingSnapshot, PeerLink, PeerTls, RaftNodeLimits } from "../types.ts";
import { frame, frameTypes, messageFrames } from "./frames.ts";
import type { HistoryExchange, Identity } from "./handshake.ts";
import { InboundServer } from "./inbound.ts";
import type { OutboundConnection } from "./outbound.ts";
import { RenewingConnection } from "./renewing-connection.ts";
import { PeerRequests } from "./peer-requests.ts";
import { sendSnapshot } from "./snapshot-sender.ts";
import type { ReceivedSnapshot } from "./snapshot-spool.ts";

export interface TransportHandlers {
  readonly onMessages: (messages: readonly Message[]) => void;
  readonly onSnapshot: (snapshot: ReceivedSnapshot) => Promise<void>;
  readonly onQuestion: (from: MemberId, payload: Uint8Array) => Promise<Uint8Array>;
  /** Called when `peer` requests a snapshot. See `InboundOptions`. */
  readonly onStateWanted: (peer: MemberId) => { readonly message: Message; readonly state: OutgoingSnapshot };
  /** A message to `peer` is known to be lost. */
  readonly onUnreachable: (peer: MemberId) => void;
  /** No byte of these messages has left this process, and none will. */
  readonly onUnsent: (messages: readonly Message[]) => void;
  readonly onSnapshotSent: (peer: MemberId, ok: boolean) => void;
  /** An established connection to or from `peer` closed, or nothing is listening at its address. */
  readonly onPeerLost: (peer: MemberId) => void;
  readonly onPeerConnected: (peer: MemberId) => void;
  /** A round trip to `peer` has been measured. The distance of a local one is 0. */
  readonly onDistance?: (peer: MemberId, distanceMs: number) => void;
  /** A peer permanently rejected this member, because it was removed or has lost its log. */
  readonly onTurnedAway: (why: "removed" | "lostLog", refusal: string) => void;
}

export interface TransportOptions {
  readonly own: Identity;
  readonly listen: { readonly host: string; readonly port: number };
  readonly tls: PeerTls | undefined;
  readonly peerUrlOf: (id: MemberId) => string | undefined;
  /** Whether `id` is a removed member. The transport itself tracks only the removals that happen while it runs. */
  readonly isRemoved: (id: MemberId) => boolean;
  /** Whether this member's log has never seen a leader. */
  readonly isFresh: () => boolean;
  /** Whether the other member is known to have had a log. */
  readonly hasStarted: (id: MemberId) => boolean;
  readonly history?: HistoryExchange | undefined;
  readonly applicationVersion?: number | undefined;
  readonly spoolPath: string;
  readonly limits: RaftNodeLimits;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly rng: Rng;
  readonly logger: Logger;
}

interface Peer {
  readonly control: RenewingConnection;
  readonly bulk: RenewingConnection;
  readonly roundTrips: RoundTrips;
  /** Aborts the snapshot being sent. A peer gets only one snapshot at a time. */
  snapshot: AbortController | undefined;
}

export class Transport {
  readonly #platform: Platform;
  readonly #options: TransportOptions;
  readonly #handlers: TransportHandlers;
  readonly #inbound: InboundServer;
  readonly #peers = new Map<MemberId, Peer>();
  #members: readonly MemberId[] = [];
  readonly #removed = new Set<MemberId>();
  /** Removed members whose connections are still open, with the time at which to close them. */
  readonly #leaving = new Map<MemberId, number>();
  readonly #sending = new Set<Promise<void>>();
  readonly #requests: PeerRequests;
  #pings: Timer | undefined;

  constructor(platform: Platform, options: TransportOptions, handlers: TransportHandlers) {
    this.#platform = platform;
    this.#options = options;
    this.#handlers = handlers;
    this.#requests = new PeerRequests(options.clock);
    this.#inbound = new InboundServer(platform, {
      ...options,
      removed: { has: (id) => this.#removed.has(id) || options.isRemoved(id) },
      onMessages: handlers.onMessages,
      onSnapshot: handlers.onSnapshot,
      onStateWanted: handlers.onStateWanted,
      onQuestion: handlers.onQuestion,
      onLost: handlers.onPeerLost,
      onAccepted: (id) => {
        this.#peers.get(id)?.control.current.redialNow();
        this.#peers.get(id)?.bulk.current.redialNow();
      },
    });
  }

  /** @throws the system error if the address cannot be bound */
  async start(): Promise<{ readonly host: string; readonly port: number }> {
    const address = await this.#inbound.listen();
    this.#pings = this.#options.timers.every(transportLimits.pingIntervalMs, () => {
      for (const { control, bulk } of this.#peers.values()) {
        control.current.endIfSilent();
        // A fault that silences one connection silences both. Only control is checked, as bulk pongs can be delayed by
        // data.
        if (!control.current.isOpen) bulk.current.reset("control connection lost");
        control.current.ping();
        bulk.current.ping();
        control.renewIfDue();
        bulk.renewIfDue();
      }
      this.#closeLeaving();
      this.#inbound.sweep();
      this.#requests.expire();
    });
    return address;
  }

  /** Sets the members of the current configuration. Connections from members that have left it are rejected. */
  setMembers(ids: readonly MemberId[]): void {
    const left = this.#members.filter((id) => !ids.includes(id));
    for (const id of left) {
      this.#removed.add(id);
      this.#leaving.set(id, this.#options.clock.monotonicMs() + transportLimits.leavingGraceMs);
    }
    for (const id of ids) {
      this.#removed.delete(id);
      this.#leaving.delete(id);
    }
    // A joining member dialed the peers it was configured with. Disconnect those that turn out not to be members.
    const nonMembers = [...this.#peers.keys()].filter((id) => !ids.includes(id) && !this.#leaving.has(id));
    if (ids.length > 0) for (const id of nonMembers) this.#closePeer(id);
    this.#members = ids;
    this.connect(ids);
  }

  /** Keeps connections to these members from now on. */
  connect(ids: readonly MemberId[]): void {
    for (const id of ids) if (id !== this.#options.own.memberId) this.#peer(id);
  }

  isConnected(id: MemberId): boolean {
    return this.#peers.get(id)?.control.current.isOpen ?? false;
  }

  links(): PeerLink[] {
    return [...this.#peers].map(([id, { control, roundTrips }]) => {
      const { state, refusal, applicationVersion, isOpen } = control.current;
      const roundTripMs = isOpen ? roundTrips.medianMs : undefined;
      return {
        id,
        link: state,
        lastRefusal: refusal,
        ...(applicationVersion !== undefined && { applicationVersion }),
        ...(roundTripMs !== undefined && { roundTripMs }),
      };
    });
  }

  get snapshotsOnTheirWay(): number {
    return this.#sending.size;
  }

  /**
   * Sends all messages of one turn, except MsgSnap (see `sendSnapshot`).
   * @param proposalTerm the term stamped on proposals
   */
  send(messages: readonly Message[], proposalTerm: number): void {
    const batches = new Map<MemberId, { control: Message[]; bulk: Message[] }>();
    for (const message of messages) {
      let batch = batches.get(message.to);
      if (batch === undefined) batches.set(message.to, (batch = { control: [], bulk: [] }));
      (isBulk(message) ? batch.bulk : batch.control).push(message);
    }
    for (const [id, { control, bulk }] of batches) {
      const peer = this.#peer(id);
      const isControlSent = sendBatch(peer.control.current, control, proposalTerm);
      const copies = peer.roundTrips.distanceMs === 0 ? [] : control.filter(isCopied);
      const isBulkSent = isControlSent && sendBatch(peer.bulk.current, bulk.concat(copies), proposalTerm);
      if (isBulkSent || (isControlSent && bulk.length === 0)) continue;
      this.#handlers.onUnreachable(id);
      this.#handlers.onUnsent(isControlSent ? bulk : [...control, ...bulk]);
    }
  }

  /** @throws RaftNodeError "unreachable" | "timeout" (checked every `pingIntervalMs`) | "stopped" */
  ask(id: MemberId, payload: Uint8Array, timeoutMs: number): Promise<Uint8Array> {
    const send = (request: Uint8Array): boolean =>
      this.#peers.get(id)?.bulk.current.send(frame(frameTypes.request, request)) ?? false;
    return this.#requests.ask({ peer: id, payload, timeoutMs, send });
  }

  /** Reports the outcome through `onSnapshotSent`, unless the transport is closed first. */
  sendSnapshot(message: Message, snapshot: OutgoingSnapshot): void {
    const id = message.to;
    const peer = this.#peer(id);
    const url = this.#options.peerUrlOf(id);
    assert(peer.snapshot === undefined, "Raft sends one snapshot at a time to a member");
    const abort = (peer.snapshot = new AbortController());
    const { own, tls, logger } = this.#options;
    const fields = { peer: id.toString(16), index: snapshot.index };
    const send = async (): Promise<void> => {
      try {
        if (url === undefined) throw new Error("its address is not known");
        await sendSnapshot(this.#platform, {
          own,
          peer: id,
          url,
          tls,
          message,
          chunks: snapshot.chunks,
          signal: abort.signal,
        });
        logger.info(fields, "snapshot sent");
        peer.snapshot = undefined;
        this.#handlers.onSnapshotSent(id, true);
      } catch (error) {
        peer.snapshot = undefined;
        if (abort.signal.aborted) return;
        logger.warn({ ...fields, error: String(error) }, "snapshot not sent");
        this.#handlers.onSnapshotSent(id, false);
      }
    };
    const sending = send().finally(() => this.#sending.delete(sending));
    this.#sending.add(sending);
  }

  /** Reports that `message` was not delivered. */
  dropSnapshot(message: Message, { chunks }: OutgoingSnapshot): void {
    const dropping = Promise.resolve(chunks[Symbol.asyncIterator]().return?.())
      .then(() => this.#handlers.onSnapshotSent(message.to, false))
      .finally(() => this.#sending.delete(dropping));
    this.#sending.add(dropping);
  }

  async close(): Promise<void> {
    this.#pings?.cancel();
    this.#requests.close();
    for (const id of [...this.#peers.keys()]) this.#closePeer(id);
    await Promise.all(this.#sending);
    await this.#inbound.close();
  }

  #peer(id: MemberId): Peer {
    const known = this.#peers.get(id);
    if (known !== undefined) return known;
    const { own, tls, peerUrlOf, limits, clock, rng, logger } = this.#options;
    const roundTrips = new RoundTrips();
    const connection = (kind: "control" | "bulk"): RenewingConnection =>
      new RenewingConnection(this.#platform, {
        own,
        peer: id,
        kind,
        tls,
        limits,
        clock,
        rng,
        logger,
        roundTrips,
        onRoundTrip: () => this.#handlers.onDistance?.(id, roundTrips.distanceMs),
        peerUrl: () => peerUrlOf(id),
        onOpen: () => {
          if (kind === "control") this.#handlers.onPeerConnected(id);
        },
        onReply: (reply) => this.#requests.replied(id, reply),
        isFresh: this.#options.isFresh,
        hasStarted: this.#options.hasStarted,
        history: this.#options.history,
        onTurnedAway: (why, refusal) => this.#handlers.onTurnedAway(why, refusal),
        onLost: () => {
          if (kind === "bulk") this.#requests.lost(id);
          this.#handlers.onPeerLost(id);
        },
        onConnectionRefused: () => this.#handlers.onPeerLost(id),
      });
    const peer: Peer = { control: connection("control"), bulk: connection("bulk"), roundTrips, snapshot: undefined };
    this.#peers.set(id, peer);
    peer.control.current.start();
    peer.bulk.current.start();
    return peer;
  }

  #closeLeaving(): void {
    const now = this.#options.clock.monotonicMs();
    for (const [id, untilMs] of this.#leaving) {
      if (untilMs > now) continue;
      this.#leaving.delete(id);
      this.#closePeer(id);
      this.#inbound.drop(id);
    }
  }

  #closePeer(id: MemberId): void {
    const peer = this.#peers.get(id);
    this.#peers.delete(id);
    this.#requests.lost(id);
    peer?.control.close();
    peer?.bulk.close();
    peer?.snapshot?.abort();
  }
}

/** Appends and proposals can be large or numerous, and would delay the small control messages. */
function isBulk(message: Message): boolean {
  return message.type === "MsgApp" || message.type === "MsgProp";
}

/**
 * A lost packet stalls its connection for more than a round trip, so a distant peer gets these on both. Requests for a
 * read index are not copied: a late confirmation of the first copy would count for the reads that came in between.
 */
function isCopied({ type }: Message): boolean {
  return copiedTypes.has(type);
}

const copiedTypes: ReadonlySet<Message["type"]> = new Set([
  "MsgHeartbeat",
  "MsgAppResp",
  "MsgPreVote",
  "MsgPreVoteResp",
  "MsgVote",
  "MsgVoteResp",
  "MsgReadIndexResp",
]);

function sendBatch(connection: OutboundConnection, messages: readonly Message[], proposalTerm: number): boolean {
  if (messages.length === 0) return true;
  return connection.isOpen && connection.send(messageFrames(messages, proposalTerm));
}
