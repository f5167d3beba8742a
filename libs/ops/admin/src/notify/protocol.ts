// The requests to a notifier. They come through its supervisor: POST /v1/notifier from another machine, which needs an
// administrator's or a server's certificate, or the control socket.
import type { Presence } from "./contacts.ts";
import type { Journal } from "./journal.ts";
import type { Message } from "./payloads.ts";

/** Both directions of an exchange between two notifiers. */
export interface Exchange {
  readonly presence: Presence;
  readonly digest: string;
  /** Left out if the other side is known to have it. */
  readonly journal?: Journal | undefined;
}

export interface ReceiverState {
  readonly receiver: string;
  /** Absent if it took the message. */
  readonly error?: string | undefined;
}

interface Calls {
  readonly exchange: { readonly request: Exchange; readonly response: Exchange };
  /** The sender cannot reach the receiver itself. */
  readonly send: {
    readonly request: { readonly receiverId: string; readonly message: Message };
    readonly response: object;
  };
  readonly test: { readonly request: object; readonly response: { readonly receivers: readonly ReceiverState[] } };
  /** The receivers whose last attempt failed. Only the sender has any. */
  readonly failures: { readonly request: object; readonly response: { readonly receivers: readonly ReceiverState[] } };
  /** A drill is about to cause failures, for this long. */
  readonly expect: { readonly request: { readonly durationMs: number }; readonly response: object };
}

export type CallName = keyof Calls;
export type NotifierRequest<Name extends CallName = CallName> = {
  readonly [Each in Name]: { readonly call: Each } & Calls[Each]["request"];
}[Name];
export type NotifierResponse<Name extends CallName> = Calls[Name]["response"];
export type CallNotifier = <Name extends CallName>(
  server: string,
  request: NotifierRequest<Name>,
) => Promise<NotifierResponse<Name>>;
