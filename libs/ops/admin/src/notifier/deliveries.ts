// Takes the journal's notices to one receiver, in order and one at a time. A receiver that fails or hangs delays only
// its own messages.
import type { Clock } from "@triarch/base";
import type { Receiver } from "@triarch/host-files";
import { messageOf } from "@triarch/reporting";
import type { Logger } from "@triarch/telemetry";
import { isOpen, nextNotice, type Journal, type OwedNotice } from "../notify/journal.ts";
import { messageOfNotice, type Message } from "../notify/payloads.ts";

export interface DeliveryPorts {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly cluster: string;
  readonly journal: () => Journal;
  /** @param attempt counts the failures in a row, so that another server can try */
  readonly send: (receiver: Receiver, message: Message, attempt: number) => Promise<void>;
  /** Resolves when a tentative incident may be sent, or has been dropped. */
  readonly verifyIsolation: (receiver: Receiver) => Promise<void>;
  readonly delivered: (receiver: Receiver, owed: OwedNotice) => void;
}

const retryMs = { first: 4_000, max: 30_000 };
/** Alertmanager forgets its alerts when it restarts. */
const refreshMs = 60_000;

export class Deliveries {
  readonly receiver: Receiver;
  readonly #ports: DeliveryPorts;
  #isInFlight = false;
  #failures = 0;
  #dueAtMs = -Infinity;
  #refreshedAtMs = -Infinity;
  /** Of the last attempt. */
  error: string | undefined;

  constructor(receiver: Receiver, ports: DeliveryPorts) {
    this.receiver = receiver;
    this.#ports = ports;
  }

  /** Sends at most one notice, so that Alertmanager has passed on an alert before it learns of its end. */
  next(): Promise<void> {
    return this.attempt(async (send) => {
      const { journal, cluster, verifyIsolation, delivered, logger } = this.#ports;
      if (nextNotice(journal(), this.receiver.id)?.incident.isTentative) await verifyIsolation(this.receiver);
      const owed = nextNotice(journal(), this.receiver.id);
      if (owed === undefined) return this.#refresh(send);
      await send(messageOfNotice(cluster, owed.incident, owed.notice));
      delivered(this.receiver, owed);
      logger.info({ receiver: this.receiver.label }, `sent to ${this.receiver.label}: ${owed.notice.title}`);
    });
  }

  /** Does nothing during another attempt, or in the pause after one that failed. */
  async attempt(task: (send: (message: Message) => Promise<void>) => Promise<void>): Promise<void> {
    const { clock, logger, send } = this.#ports;
    if (this.#isInFlight || clock.monotonicMs() < this.#dueAtMs) return;
    this.#isInFlight = true;
    try {
      await task((message) => send(this.receiver, message, this.#failures));
      this.#failures = 0;
      this.error = undefined;
    } catch (error) {
      const { label } = this.receiver;
      if (this.error === undefined) logger.warn({ receiver: label }, `${label}: ${messageOf(error)}; retrying`);
      this.error = messageOf(error);
      this.#dueAtMs = clock.monotonicMs() + Math.min(retryMs.first * 2 ** this.#failures++, retryMs.max);
    } finally {
      this.#isInFlight = false;
    }
  }

  async #refresh(send: (message: Message) => Promise<void>): Promise<void> {
    const { clock, journal, cluster } = this.#ports;
    if (this.receiver.kind !== "alertmanager" || clock.monotonicMs() - this.#refreshedAtMs < refreshMs) return;
    for (const incident of journal().incidents.filter(isOpen)) {
      const notice = incident.notices.at(-1);
      if (notice !== undefined) await send(messageOfNotice(cluster, incident, notice));
    }
    this.#refreshedAtMs = clock.monotonicMs();
  }
}
