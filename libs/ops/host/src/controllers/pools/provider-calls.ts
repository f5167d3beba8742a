// The provider calls of one pool that this server has in flight, and their results. A pass never waits for one.
import type { Clock } from "@triarch/base";
import { messageOf, OperationError } from "@triarch/reporting";
import type { CallState, PoolMachine } from "@triarch/plans";
import type { ControllerPorts } from "../ports.ts";
import type { MachineRequest, AgentProvider } from "./agent-provider.ts";

/** Further calls wait for a later pass. */
export const callsInFlightMax = 16;
const retryAfterMs = 10_000;
const listIntervalMs = 60_000;

export interface CallContext {
  readonly provider: AgentProvider;
  readonly timeoutMs: number;
  readonly after: ControllerPorts["after"];
  /** Aborts when the supervisor stops. */
  readonly signal: AbortSignal;
  /** A deletion has succeeded only when this has. */
  readonly onGone: (machine: string) => Promise<void>;
}

interface Call {
  readonly phase: PoolMachine["phase"];
  state: CallState;
  endedAtMs: number;
}

export class ProviderCalls {
  /** The names that the provider listed last, or why it could not. */
  listed: ReadonlySet<string> | undefined;
  listFailure: string | undefined;
  readonly #clock: Clock;
  readonly #calls = new Map<string, Call>();
  #listDueAtMs = -Infinity;
  #listsStarted = 0;
  #newestList = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get inFlight(): number {
    return [...this.#calls.values()].filter(({ state }) => state.kind === "running").length;
  }

  stateOf({ name, phase }: PoolMachine): CallState | undefined {
    const call = this.#calls.get(name);
    return call?.phase === phase ? call.state : undefined;
  }

  create(machine: PoolMachine, request: MachineRequest, context: CallContext): void {
    this.#start(machine, () => withTimeout(context, (signal) => context.provider.create(request, signal)));
  }

  /**
   * Starts a delete call, unless one is in flight, has succeeded in this phase, or has just failed.
   * @param mayDestroy if false, the provider only lists its machines again
   */
  ensureDeleted(machine: PoolMachine, context: CallContext, { mayDestroy }: { readonly mayDestroy: boolean }): void {
    const call = this.#calls.get(machine.name);
    if (call?.state.kind === "running" || this.inFlight >= callsInFlightMax) return;
    const isCurrent = call?.phase === machine.phase;
    if (isCurrent && (call.state.kind === "succeeded" || this.#clock.monotonicMs() - call.endedAtMs < retryAfterMs))
      return;
    this.#start(machine, async () => {
      const { name, zone } = machine;
      const destroy = async (signal: AbortSignal) =>
        mayDestroy ? context.provider.delete({ name, zone }, signal) : undefined;
      const failure = await withTimeout(context, destroy).then(
        () => undefined,
        (error: unknown) => error,
      );
      // The list decides: many tools fail to delete what does not exist, and some return before they are done.
      const names = await this.#list(context);
      if (names.has(name))
        throw new OperationError("unavailable", failure === undefined ? "it is still listed" : messageOf(failure));
      // With a failed deletion, an empty list may only mean that the provider's credentials have expired.
      if (failure === undefined || names.size > 0) await context.onGone(name);
    });
  }

  refreshList(context: CallContext): void {
    if (this.#clock.monotonicMs() < this.#listDueAtMs) return;
    this.#listDueAtMs = Infinity;
    const dueIn = (ms: number) => (): void => void (this.#listDueAtMs = this.#clock.monotonicMs() + ms);
    this.#list(context).then(dueIn(Math.min(listIntervalMs, context.timeoutMs)), dueIn(retryAfterMs));
  }

  /** Drops the results of machines that are no longer recorded. */
  retain(machines: readonly PoolMachine[]): void {
    const names = new Set(machines.map(({ name }) => name));
    for (const [name, { state }] of this.#calls) {
      if (state.kind !== "running" && !names.has(name)) this.#calls.delete(name);
    }
  }

  async #list(context: CallContext): Promise<ReadonlySet<string>> {
    const number = ++this.#listsStarted;
    try {
      const names = new Set(await withTimeout(context, (signal) => context.provider.list(signal)));
      if (number > this.#newestList) [this.listed, this.listFailure, this.#newestList] = [names, undefined, number];
      return names;
    } catch (error) {
      [this.listed, this.listFailure] = [undefined, messageOf(error)];
      throw error;
    }
  }

  #start({ name, phase }: PoolMachine, task: () => Promise<void>): void {
    const call: Call = { phase, state: { kind: "running" }, endedAtMs: 0 };
    this.#calls.set(name, call);
    const end = (state: CallState): void => void Object.assign(call, { state, endedAtMs: this.#clock.monotonicMs() });
    task().then(
      () => end({ kind: "succeeded" }),
      (error: unknown) => end({ kind: "failed", message: messageOf(error) }),
    );
  }
}

async function withTimeout<T>({ timeoutMs, signal, after }: CallContext, call: (signal: AbortSignal) => Promise<T>) {
  const expired = new AbortController();
  using _timer = after(timeoutMs, () => expired.abort(new Error(`no result after ${timeoutMs / 1000} s`)));
  return await call(AbortSignal.any([signal, expired.signal]));
}
