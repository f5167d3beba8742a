// One server's notifier. All of them exchange the journal; one, the sender, checks the cluster and sends the messages.
import { hash } from "node:crypto";
import type { Clock } from "@triarch/base";
import type { Receiver } from "@triarch/host-files";
import { messageOf, OperationError } from "@triarch/reporting";
import type { Logger } from "@triarch/telemetry";
import { Contacts } from "../notify/contacts.ts";
import { Deliveries, type DeliveryPorts } from "./deliveries.ts";
import { planIncidents } from "../notify/incidents.ts";
import {
  mergeJournals,
  pruned,
  withDelivery,
  withoutTentative,
  withTentativeConfirmed,
  type Journal,
} from "../notify/journal.ts";
import { testNotice, type Origin } from "../notify/notice-text.ts";
import type { Message } from "../notify/payloads.ts";
import type {
  CallName,
  CallNotifier,
  Exchange,
  NotifierRequest,
  NotifierResponse,
  ReceiverState,
} from "../notify/protocol.ts";
import { openKeys, sight, type Now, type Observation, type Sightings } from "../notify/sightings.ts";

/** Every function that returns a promise has a time limit of its own. */
export interface NotifierPorts extends Origin {
  readonly clock: Clock;
  readonly logger: Logger;
  /** Including the heartbeat's. */
  readonly receivers: readonly Receiver[];
  readonly voters: () => readonly string[];
  readonly observe: () => Promise<Observation>;
  readonly call: CallNotifier;
  readonly send: (receiver: Receiver, message: Message) => Promise<void>;
  readonly knock: (receiver: Receiver) => Promise<void>;
  readonly save: (journal: Journal) => void;
}

export const tickMs = 5_000;
/** While no failure is in sight. Otherwise each tick has a check. */
const checkIntervalMs = 9_000;
const heartbeatIntervalMs = 59_000;
/** After a check that failed, other servers are preferred for this long. */
const unfitMs = 60_000;
const expectationMsMax = 3_600_000;

export class Notifier {
  readonly #ports: NotifierPorts;
  readonly #contacts: Contacts;
  readonly #deliveries: readonly Deliveries[];
  /** The digest that each voter last reported. */
  #digests = new Map<string, string>();
  #journal: Journal;
  #sightings: Sightings = new Map();
  #isChecking = false;
  #isHealthy = false;
  readonly #atMs = { check: -Infinity, failedCheck: -Infinity, heartbeat: -Infinity, drillEnd: -Infinity };

  constructor(ports: NotifierPorts, journal: Journal) {
    this.#ports = ports;
    this.#journal = journal;
    this.#contacts = new Contacts(ports.server);
    const delivery: DeliveryPorts = {
      ...ports,
      journal: () => this.#journal,
      send: (receiver, message, attempt) => this.#sendInTurn(receiver, message, attempt),
      // If the cable has just been plugged in again, the other servers respond once the receiver does.
      verifyIsolation: (receiver) => ports.knock(receiver).then(() => this.#exchangeAll()),
      delivered: (receiver, owed) => this.#publish(withDelivery(this.#journal, receiver.id, owed)),
    };
    this.#deliveries = ports.receivers.map((receiver) => new Deliveries(receiver, delivery));
  }

  /** Call it every `tickMs`. Checks and deliveries go on after it has resolved. */
  async tick(): Promise<void> {
    await this.#exchangeAll();
    const sender = this.#contacts.senderAfter(this.#journal.sender, this.#isFit);
    this.#publish(pruned({ ...this.#journal, sender }, this.#ports.clock.nowMs()));
    if (!this.#isSender) return this.#forgetChecks();
    this.#deliver();
    void this.#check();
  }

  async handle(request: NotifierRequest): Promise<NotifierResponse<CallName>> {
    switch (request.call) {
      case "exchange":
        this.#receive(request);
        return this.#offer(request.digest);
      case "send": {
        const receiver = this.#ports.receivers.find(({ id }) => id === request.receiverId);
        if (receiver === undefined) throw new OperationError("notFound", "this server does not have that address yet");
        return this.#ports.send(receiver, request.message).then(() => ({}));
      }
      case "test":
        return { receivers: await Promise.all(this.#ports.receivers.map((receiver) => this.#test(receiver))) };
      case "failures": {
        const failing = this.#deliveries.filter(({ error }) => this.#isSender && error !== undefined);
        return { receivers: failing.map(({ receiver, error }) => ({ receiver: receiver.label, error })) };
      }
      case "expect":
        this.#atMs.drillEnd = this.#ports.clock.monotonicMs() + Math.min(request.durationMs, expectationMsMax);
        return {};
      default:
        throw new OperationError("unsupported", "this notifier does not know that request");
    }
  }

  get #isSender(): boolean {
    return this.#journal.sender.name === this.#ports.server;
  }

  get #isFit(): boolean {
    return this.#ports.clock.monotonicMs() - this.#atMs.failedCheck >= unfitMs;
  }

  async #exchangeAll(): Promise<void> {
    const { server, voters, call, clock } = this.#ports;
    const others = voters().filter((name) => name !== server);
    this.#digests = new Map(this.#digests.entries().filter(([name]) => others.includes(name)));
    const exchanges = others.map(async (name) => {
      const response = await call<"exchange">(name, { call: "exchange", ...this.#offer(this.#digests.get(name)) });
      this.#digests.set(name, response.digest);
      this.#receive(response);
    });
    // The contacts are reviewed only now, so that a server that was cut off has heard every other one before it counts.
    await Promise.allSettled(exchanges);
    this.#contacts.review(voters(), clock.monotonicMs());
    if (this.#contacts.hasMajority) this.#store(withTentativeConfirmed(this.#journal));
  }

  #offer(otherDigest: string | undefined): Exchange {
    const journal = withoutTentative(this.#journal);
    const digest = hash("sha256", JSON.stringify(journal));
    const presence = this.#contacts.presence(this.#isFit, this.#ports.clock.monotonicMs());
    return { presence, digest, journal: digest === otherDigest ? undefined : journal };
  }

  #receive({ presence, journal }: Exchange): void {
    const wasCutOff = this.#contacts.hear(presence, this.#ports.clock.monotonicMs());
    if (journal?.formatVersion === 1) this.#store(mergeJournals(this.#journal, journal));
    if (!wasCutOff && this.#isSender) return;
    // Another server has seen the same period, and from a better place.
    this.#store(withoutTentative(this.#journal));
    this.#forgetChecks();
  }

  /** Also discards the result of a check in flight. */
  #forgetChecks(): void {
    this.#sightings = new Map();
    this.#isHealthy = false;
  }

  /** @returns whether it differs */
  #store(journal: Journal): boolean {
    if (JSON.stringify(journal) === JSON.stringify(this.#journal)) return false;
    this.#journal = journal;
    this.#ports.save(journal);
    return true;
  }

  /** The others learn of a change at once, so that a successor repeats no message. */
  #publish(journal: Journal): void {
    if (this.#store(journal)) void this.#exchangeAll();
  }

  async #check(): Promise<void> {
    const { clock } = this.#ports;
    const before = this.#sightings;
    const isDue = before.size > 0 || clock.monotonicMs() - this.#atMs.check >= checkIntervalMs;
    if (this.#isChecking || !isDue) return;
    this.#isChecking = true;
    this.#atMs.check = clock.monotonicMs();
    const observed = await this.#ports.observe().catch((error: unknown) => this.#failedCheck(error));
    this.#isChecking = false;
    if (before !== this.#sightings || !this.#isSender) return;

    const now: Now = { wallMs: clock.nowMs(), monotonicMs: clock.monotonicMs() };
    const observation: Observation =
      now.monotonicMs < this.#atMs.drillEnd ? { ...observed, expected: "all" } : observed;
    const sightings = sight(before, observation, this.#journal, now);
    const receiverIds = this.#ports.receivers.filter(({ kind }) => kind !== "heartbeat").map(({ id }) => id);
    const { hasMajority } = this.#contacts;
    const told = openKeys(this.#journal);
    const journal = planIncidents(this.#journal, { ...this.#ports, now, sightings, receiverIds, hasMajority });
    const open = openKeys(journal);
    // A failure that has ended starts again from nothing.
    this.#sightings = new Map(sightings.entries().filter(([key]) => open.has(key) || !told.has(key)));
    this.#isHealthy = observation.isComplete && open.size === 0;
    this.#publish(journal);
    this.#deliver();
  }

  #failedCheck(error: unknown): Observation {
    const { server, clock, logger } = this.#ports;
    const message = `${server} cannot check the cluster: ${messageOf(error)}`;
    if (this.#isFit) logger.warn({ error }, message);
    this.#atMs.failedCheck = clock.monotonicMs();
    const remedy = `run \`triarch status\` and \`triarch doctor\` on ${server}`;
    return {
      problems: [{ code: "readFailed", subject: `machine/${server}`, message, remedy }],
      isComplete: false,
      expected: [],
    };
  }

  #deliver(): void {
    const { clock } = this.#ports;
    for (const deliveries of this.#deliveries) {
      if (deliveries.receiver.kind !== "heartbeat") void deliveries.next();
      else if (this.#isHealthy && clock.monotonicMs() - this.#atMs.heartbeat >= heartbeatIntervalMs)
        void deliveries.attempt(async (send) => {
          await send(this.#testMessage());
          this.#atMs.heartbeat = clock.monotonicMs();
        });
    }
  }

  /** The fault may be this server's route to the receiver, so the others take turns. */
  async #sendInTurn(receiver: Receiver, message: Message, attempt: number): Promise<void> {
    const servers = [undefined, ...this.#contacts.reachable.filter((name) => this.#digests.has(name))];
    const other = servers[attempt % servers.length];
    if (other === undefined) await this.#ports.send(receiver, message);
    else await this.#ports.call<"send">(other, { call: "send", receiverId: receiver.id, message });
  }

  #testMessage(): Message {
    const { cluster, server, clock } = this.#ports;
    const atMs = clock.nowMs();
    const incidentId = `test-${atMs.toString(36)}-${server}`;
    return { ...testNotice(this.#ports, atMs), cluster, incidentId, code: "test", key: "test", sinceMs: atMs };
  }

  async #test(receiver: Receiver): Promise<ReceiverState> {
    const error = await this.#ports.send(receiver, this.#testMessage()).then(() => undefined, messageOf);
    return { receiver: receiver.label, error };
  }
}
