// A client that delays watch events, rejects writes with conflicts, and loses requests and responses.
import type { Rng } from "@triarch/base";
import {
  ApiError,
  TransportError,
  type KubeClient,
  type KubeObject,
  type ResourceRef,
  type WatchOptions,
} from "@triarch/client";
import type { FakeClock } from "@triarch/test-support";
import { intercept } from "./intercept.ts";

export class Faults {
  readonly injected = { delays: 0, conflicts: 0, lostRequests: 0, lostResponses: 0 };
  #active: { readonly rng: Rng; readonly time: FakeClock } | undefined;

  start(rng: Rng, time: FakeClock): void {
    this.#active = { rng, time };
  }

  heal(): void {
    this.#active = undefined;
  }

  wrap(client: KubeClient): KubeClient {
    const faulty = intercept(client, async (send, method) => {
      if (["get", "list", "raw"].includes(method)) return send();
      if (["update", "patch"].includes(method) && this.#strikes("conflicts"))
        throw new ApiError(409, { reason: "Conflict" });
      if (this.#strikes("lostRequests")) throw new TransportError("request lost", false);
      const response = await send();
      if (this.#strikes("lostResponses")) throw new TransportError("response lost", false);
      return response;
    });
    return {
      ...faulty,
      watch: <T extends KubeObject>(ref: ResourceRef, options: WatchOptions) =>
        this.#delayed(client.watch<T>(ref, options)),
    };
  }

  async *#delayed<T>(events: AsyncIterable<T>): AsyncGenerator<T> {
    for await (const event of events) {
      if (this.#strikes("delays")) await this.#active?.time.sleep(this.#active.rng.int(1_500));
      yield event;
    }
  }

  #strikes(fault: keyof Faults["injected"]): boolean {
    const strikes = this.#active !== undefined && this.#active.rng.next() < 0.1;
    if (strikes) this.injected[fault] += 1;
    return strikes;
  }
}
