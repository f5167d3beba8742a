// The WebSocket to `triarch console`. It reconnects by itself and renews its subscriptions. It closes while the tab is
// hidden, so that a forgotten tab costs the cluster nothing.
import { sessionRejectedCode, socketProtocol } from "@triarch/console-model";
import type { Action, ClientMessage, Problem, ServerMessage, TopicName } from "@triarch/console-model";

export type LinkState = "connecting" | "live" | "lost" | "signedOut";
export type Response = Exclude<ServerMessage, { type: "heartbeat" }>;

const reconnectDelayMs = 1_000;
/** Five heartbeats. */
const silenceMsMax = 10_000;
const hiddenMsMax = 30_000;
const lostProblem: Problem = {
  code: "disconnected",
  message: "the connection to the console was lost",
  remedy: "check that `triarch console` still runs",
};

export class LiveConnection {
  state: LinkState = "connecting";
  readonly #session: string;
  readonly #stateListeners = new Set<() => void>();
  /** `renewal` is sent on each new socket. A request has none, because it must not be repeated. */
  readonly #pending = new Map<
    number,
    { readonly renewal?: ClientMessage; readonly handle: (response: Response) => void }
  >();
  #socket: WebSocket | undefined;
  #nextId = 1;
  /** The next reconnection, or the deadline of the next heartbeat. */
  #timer = 0;
  #hiddenTimer = 0;

  constructor(session: string) {
    this.#session = session;
    if (session === "") this.state = "signedOut";
    else this.#connect();
    document.addEventListener("visibilitychange", () => this.#onVisibilityChange());
  }

  readonly onStateChange = (listener: () => void): (() => void) => {
    this.#stateListeners.add(listener);
    return () => this.#stateListeners.delete(listener);
  };

  /** @returns a function that ends the subscription */
  subscribe(topic: TopicName, params: object, handle: (response: Response) => void): () => void {
    const id = this.#nextId++;
    const renewal = { type: "subscribe", id, topic, params } as const;
    this.#pending.set(id, { renewal, handle });
    this.#send(renewal);
    return () => {
      this.#pending.delete(id);
      this.#send({ type: "unsubscribe", id });
    };
  }

  start(action: Action, confirmation: string): Promise<Response> {
    return this.#request({ type: "start", id: this.#nextId++, action, confirmation });
  }

  stop(job: string): Promise<Response> {
    return this.#request({ type: "stop", id: this.#nextId++, job });
  }

  #request(message: ClientMessage): Promise<Response> {
    const { id } = message;
    if (this.state !== "live") return Promise.resolve({ type: "problem", id, problem: lostProblem });
    this.#send(message);
    return new Promise<Response>((handle) => this.#pending.set(id, { handle })).finally(() => this.#pending.delete(id));
  }

  #send(message: ClientMessage): void {
    if (this.#socket?.readyState === WebSocket.OPEN) this.#socket.send(JSON.stringify(message));
  }

  #connect(): void {
    const socket = new WebSocket(`ws://${location.host}/live`, [socketProtocol, this.#session]);
    this.#socket = socket;
    this.#after(silenceMsMax, () => this.#lose());
    socket.onopen = () => {
      for (const { renewal } of this.#pending.values()) if (renewal !== undefined) this.#send(renewal);
    };
    socket.onmessage = ({ data }: MessageEvent<string>) => {
      this.#after(silenceMsMax, () => this.#lose());
      this.#setState("live");
      const message = JSON.parse(data) as ServerMessage;
      if (message.type !== "heartbeat") this.#pending.get(message.id)?.handle(message);
    };
    socket.onclose = ({ code }) => (code === sessionRejectedCode ? this.#disconnect("signedOut") : this.#lose());
  }

  #lose(): void {
    this.#disconnect("lost");
    this.#after(reconnectDelayMs, () => this.#connect());
  }

  #disconnect(state: LinkState): void {
    clearTimeout(this.#timer);
    if (this.#socket !== undefined) this.#socket.onclose = this.#socket.onmessage = null;
    this.#socket?.close();
    this.#socket = undefined;
    for (const [id, { handle }] of this.#pending) handle({ type: "problem", id, problem: lostProblem });
    this.#setState(state);
  }

  #onVisibilityChange(): void {
    clearTimeout(this.#hiddenTimer);
    if (this.state === "signedOut") return;
    if (document.hidden) this.#hiddenTimer = setTimeout(() => this.#disconnect("connecting"), hiddenMsMax);
    else if (this.#socket === undefined) this.#connect();
  }

  #after(delayMs: number, run: () => void): void {
    clearTimeout(this.#timer);
    this.#timer = setTimeout(run, delayMs);
  }

  #setState(state: LinkState): void {
    if (state === this.state) return;
    this.state = state;
    for (const listener of this.#stateListeners) listener();
  }
}
