// Three notifiers on a clock that the test advances. What each sees follows from which servers it reaches.
import { setImmediate as nextTurn } from "node:timers/promises";
import { utf8, type Clock } from "@triarch/base";
import { parseReceivers, type Receiver } from "@triarch/host-files";
import { silentLogger } from "@triarch/telemetry";
import { Notifier, tickMs } from "../../src/notifier/notifier.ts";
import { emptyJournal, type Journal } from "../../src/notify/journal.ts";
import type { Message } from "../../src/notify/payloads.ts";
import type { CallNotifier, NotifierRequest } from "../../src/notify/protocol.ts";
import type { Observation, ReportedProblem } from "../../src/notify/sightings.ts";

export const names = ["s1", "s2", "s3"];
const receivers = [
  ...parseReceivers("notify", utf8("https://hook.test/\nalertmanager+https://alerts.test")),
  ...parseReceivers("heartbeat-url", utf8("https://ping.test/")),
];
const overWire = <T>(value: T): T => JSON.parse(JSON.stringify(value)) as T;

export class Servers {
  nowMs = 0;
  problems: readonly ReportedProblem[] = [];
  expected: Observation["expected"] = [];
  /** They reach no other server. */
  readonly isolated = new Set<string>();
  /** They reach no receiver. */
  readonly withoutUplink = new Set<string>();
  readonly withoutStatus = new Set<string>();
  webhook: "up" | "down" | "hanging" = "up";
  readonly sent: (Message & { readonly to: Receiver["kind"]; readonly sentAtMs: number })[] = [];
  readonly #running = new Map<string, Notifier>();
  readonly #disks = new Map<string, Journal>();
  readonly #clock: Clock = { nowMs: () => 1.8e12 + this.nowMs, monotonicMs: () => this.nowMs };

  static async started(): Promise<Servers> {
    const servers = new Servers();
    servers.start(...names);
    await servers.pass(60);
    return servers;
  }

  /** What the webhook has got. */
  get messages() {
    return this.sent.filter(({ to }) => to === "webhook");
  }

  get kinds(): string[] {
    return this.messages.map(({ kind, key }) => `${kind} ${key}`);
  }

  start(...started: readonly string[]): void {
    for (const server of started.filter((name) => !this.#running.has(name))) {
      const isAlive = (): boolean => this.#running.get(server) === notifier;
      const call = async (other: string, request: NotifierRequest) => {
        if (!isAlive() || !this.#reaches(server, other)) throw new Error("unreachable");
        return overWire(await this.#running.get(other)?.handle(overWire(request)));
      };
      const ports = {
        clock: this.#clock,
        logger: silentLogger,
        cluster: "abc123",
        server,
        receivers,
        voters: () => names,
        observe: async () => this.#observe(server),
        call: call as CallNotifier,
        send: (receiver: Receiver, message: Message) => this.#send(server, receiver, message),
        knock: () => Promise.resolve(),
        save: (journal: Journal) => void this.#disks.set(server, overWire(journal)),
      };
      const notifier: Notifier = new Notifier(ports, this.#disks.get(server) ?? emptyJournal);
      this.#running.set(server, notifier);
    }
  }

  stop(...stopped: readonly string[]): void {
    for (const name of stopped) this.#running.delete(name);
  }

  unplug(name: string): () => void {
    const sets = [this.isolated, this.withoutUplink];
    for (const set of sets) set.add(name);
    return () => sets.forEach((set) => set.delete(name));
  }

  ask(request: NotifierRequest): Promise<object[]> {
    return Promise.all(this.#running.values().map((notifier) => notifier.handle(request)));
  }

  async pass(seconds: number): Promise<void> {
    for (const endMs = this.nowMs + seconds * 1000; this.nowMs < endMs; this.nowMs += tickMs) {
      for (const notifier of this.#running.values()) {
        await notifier.tick();
        await nextTurn();
      }
    }
  }

  #reaches(from: string, to: string): boolean {
    return this.#running.has(to) && (from === to || (!this.isolated.has(from) && !this.isolated.has(to)));
  }

  #observe(server: string): Observation {
    if (this.withoutStatus.has(server)) throw new Error("EIO");
    const down = names.filter((name) => !this.#reaches(server, name));
    const lost = down.map((name): ReportedProblem => ({
      code: "member",
      subject: `machine/${name}`,
      message: `${name} is unreachable`,
    }));
    if (down.length < 2) return { problems: [...lost, ...this.problems], isComplete: true, expected: this.expected };
    const quorum: ReportedProblem = { code: "member", subject: "quorum", message: "quorum is lost" };
    return { problems: [quorum, ...lost], isComplete: false, expected: [] };
  }

  async #send(server: string, { kind }: Receiver, message: Message): Promise<void> {
    const state = kind === "webhook" ? this.webhook : "up";
    if (state === "hanging") await new Promise(() => undefined);
    if (state === "down" || this.withoutUplink.has(server)) throw new Error("ECONNREFUSED");
    this.sent.push({ ...message, to: kind, sentAtMs: this.nowMs });
  }
}
