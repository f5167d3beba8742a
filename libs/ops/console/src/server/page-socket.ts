// One open page: its subscriptions and its actions.
import { setTimeout as delay } from "node:timers/promises";
import type { WebSocket } from "ws";
import * as z from "zod";
import { describeAction, type Action, type ServerMessage, type TopicName } from "@triarch/console-model";
import { OperationError } from "@triarch/reporting";
import { actionSchema } from "../actions/action-schema.ts";
import { runAction } from "../actions/run-action.ts";
import { findBackups } from "../cluster/backup-source.ts";
import type { SharedResource } from "../cluster/lifetime.ts";
import type { LiveCluster } from "../cluster/live-cluster.ts";
import { problemOf } from "../cluster/problem.ts";
import { commandContextOf } from "../cluster/settings.ts";
import type { Topic, TopicContext } from "../topics/topic.ts";
import { topics } from "../topics/topics.ts";

export interface ConsoleState extends Omit<TopicContext, "cluster" | "signal"> {
  readonly cluster: SharedResource<LiveCluster>;
}

const subscriptionsMax = 32;
/** A page that reads more slowly than this is disconnected. It reconnects and gets the current values. */
const bufferedBytesMax = 16 * 1024 * 1024;
const heartbeatIntervalMs = 2_000;

const id = z.int();
const messageSchema = z.discriminatedUnion("type", [
  z.object({
    type: z.literal("subscribe"),
    id,
    topic: z.enum(Object.keys(topics) as TopicName[]),
    params: z.unknown(),
  }),
  z.object({ type: z.literal("unsubscribe"), id }),
  z.object({ type: z.literal("start"), id, action: z.unknown(), confirmation: z.string() }),
  z.object({ type: z.literal("stop"), id, job: z.string() }),
]);

export class PageSocket {
  readonly #socket: WebSocket;
  readonly #state: ConsoleState;
  readonly #subscriptions = new Map<number, AbortController>();

  constructor(socket: WebSocket, state: ConsoleState) {
    this.#socket = socket;
    this.#state = state;
    const heartbeat = setInterval(() => this.#send({ type: "heartbeat" }), heartbeatIntervalMs);
    socket.on("message", (data: Buffer) => void this.#receive(data.toString()));
    socket.on("close", () => {
      clearInterval(heartbeat);
      for (const subscription of this.#subscriptions.values()) subscription.abort();
    });
  }

  async #receive(text: string): Promise<void> {
    let message: z.infer<typeof messageSchema>;
    try {
      message = messageSchema.parse(JSON.parse(text));
    } catch {
      return this.#socket.close(1008, "malformed message");
    }
    const { id } = message;
    try {
      if (message.type === "unsubscribe") return this.#unsubscribe(id);
      if (message.type === "subscribe")
        return await this.#subscribe(id, topics[message.topic] as Topic<TopicName>, message.params);
      if (message.type === "stop") this.#state.jobs.stop(message.job);
      const job =
        message.type === "stop"
          ? message.job
          : await this.#start(validated(actionSchema, message.action), message.confirmation);
      this.#send({ type: "value", id, value: job });
    } catch (error) {
      this.#send({ type: "problem", id, problem: problemOf(error) });
    }
  }

  async #subscribe(id: number, { params, intervalMs, open }: Topic<TopicName>, given: unknown): Promise<void> {
    this.#unsubscribe(id);
    if (this.#subscriptions.size >= subscriptionsMax)
      throw new OperationError("rejected", `a page may have ${subscriptionsMax} subscriptions`);
    const valid = validated(params, given);
    const subscription = new AbortController();
    const { signal } = subscription;
    this.#subscriptions.set(id, subscription);
    const read = open(valid, { ...this.#state, cluster: this.#state.cluster.use(signal), signal });
    let sent = "";
    do {
      const message = await read().then(
        (value): ServerMessage => ({ type: "value", id, value }),
        (error: unknown): ServerMessage => ({ type: "problem", id, problem: problemOf(error) }),
      );
      const text = JSON.stringify(message);
      if (text !== sent && !signal.aborted) this.#sendText(text);
      sent = text;
    } while (intervalMs !== undefined && (await delay(intervalMs, true, { signal }).catch(() => false)));
  }

  #unsubscribe(id: number): void {
    this.#subscriptions.get(id)?.abort();
    this.#subscriptions.delete(id);
  }

  async #start(action: Action, typed: string): Promise<string> {
    const { settings, cluster, jobs, drills, saved } = this.#state;
    const starting = new AbortController();
    try {
      const source =
        action.kind === "restore"
          ? await findBackups(cluster.use(starting.signal).connection, settings.backups)
          : undefined;
      const description = describeAction(action, commandContextOf(settings, source));
      const { confirmation = typed } = description;
      if (typed !== confirmation)
        throw new OperationError("notConfirmed", "the action is not confirmed", { remedy: `type ${confirmation}` });
      return jobs.start({ ...description, action }, (job) =>
        runAction(action, { ...job, settings, drills, saved, connection: cluster.use(job.signal).connection }),
      );
    } finally {
      starting.abort();
    }
  }

  #send(message: ServerMessage): void {
    this.#sendText(JSON.stringify(message));
  }

  #sendText(text: string): void {
    if (this.#socket.bufferedAmount > bufferedBytesMax) this.#socket.terminate();
    else if (this.#socket.readyState === this.#socket.OPEN) this.#socket.send(text);
  }
}

function validated<T>(schema: z.ZodType<T>, value: unknown): T {
  const result = schema.safeParse(value);
  if (result.success) return result.data;
  const causes = result.error.issues.map(({ path, message }) => `${path.join(".")}: ${message}`);
  throw new OperationError("usage", causes.join("; "));
}
