// Calls in both directions over a MessagePort. The errors that decide a response keep their class.
import type { MessagePort } from "node:worker_threads";
import { StorageError, type StorageFailure } from "@triarch/api-storage";
import { type FailureStatus, StatusError } from "@triarch/apimachinery";
import { messageOf } from "@triarch/base";
import { PolicyConfigurationError } from "../admission/policies/policy-params.ts";
import { expectedStatus } from "../request/failures.ts";
import { WebhookCallError } from "../tunnel/webhook-client.ts";

type Calls<T> = { readonly [Name in keyof T]: (input: never) => unknown };

type SentError =
  | { readonly kind: "status"; readonly status: FailureStatus; readonly cause: SentError | undefined }
  | { readonly kind: "storage"; readonly failure: StorageFailure }
  | { readonly kind: "webhook" | "policy" | "unexpected"; readonly message: string };

type Message =
  | { readonly kind: "call"; readonly id: number; readonly name: string; readonly input: unknown }
  | { readonly kind: "result"; readonly id: number; readonly output: unknown }
  | { readonly kind: "error"; readonly id: number; readonly error: SentError };

/** The other end has closed, as it does when its thread exits. */
export class ChannelClosed extends Error {
  override readonly name = "ChannelClosed";
}

export class Channel<Remote extends Calls<Remote>> {
  readonly #port: MessagePort;
  readonly #pending = new Map<number, PromiseWithResolvers<unknown>>();
  #lastId = 0;
  #isClosed = false;

  constructor(port: MessagePort) {
    this.#port = port.once("close", () => {
      this.#isClosed = true;
      for (const { reject } of this.#pending.values()) reject(new ChannelClosed());
    });
  }

  /** To be called once. Nothing is received before. */
  serve<Own extends Calls<Own>>(own: Own): void {
    this.#port.on("message", (message: Message) => {
      if (message.kind === "call")
        return void this.#respond(message.id, () => own[message.name as keyof Own](message.input as never));
      const pending = this.#pending.get(message.id);
      this.#pending.delete(message.id);
      if (message.kind === "result") pending?.resolve(message.output);
      else pending?.reject(receivedError(message.error));
    });
  }

  async call<Name extends keyof Remote & string>(
    name: Name,
    input: Parameters<Remote[Name]>[0],
  ): Promise<Awaited<ReturnType<Remote[Name]>>> {
    if (this.#isClosed) throw new ChannelClosed();
    const [id, pending] = [++this.#lastId, Promise.withResolvers<unknown>()];
    this.#post({ kind: "call", id, name, input });
    this.#pending.set(id, pending);
    return (await pending.promise) as Awaited<ReturnType<Remote[Name]>>;
  }

  close(): void {
    this.#port.close();
  }

  async #respond(id: number, work: () => unknown): Promise<void> {
    try {
      this.#post({ kind: "result", id, output: await work() });
    } catch (error) {
      this.#post({ kind: "error", id, error: sentError(error) });
    }
  }

  #post(message: Message): void {
    this.#port.postMessage(message);
  }
}

function sentError(error: unknown): SentError {
  if (error instanceof StorageError) return { kind: "storage", failure: error.failure };
  if (error instanceof WebhookCallError) return { kind: "webhook", message: error.message };
  if (error instanceof PolicyConfigurationError) return { kind: "policy", message: error.message };
  const { cause, stack = messageOf(error) } = Object(error) as Partial<Error>;
  const status = expectedStatus(error);
  if (status === undefined) return { kind: "unexpected", message: stack };
  return { kind: "status", status, cause: cause === undefined ? undefined : sentError(cause) };
}

function receivedError(sent: SentError): Error {
  if (sent.kind === "status") return new StatusError(sent.status, { cause: sent.cause && receivedError(sent.cause) });
  if (sent.kind === "storage") return new StorageError(sent.failure);
  if (sent.kind === "policy") return new PolicyConfigurationError(sent.message);
  return sent.kind === "webhook" ? new WebhookCallError(sent.message) : new Error(sent.message);
}
