// Measures a target's inputs on a real API server, and replaces the server when an input hangs it or ends it.
import { setTimeout as sleep } from "node:timers/promises";
import type { Status } from "@triarch/apimachinery";
import { type MeasuredServer, startMeasuredServer } from "../hostile/work/measure.ts";
import type { Sample } from "./search.ts";
import type { SearchTarget } from "./target.ts";

/** The API thread is taken for hung after this much CPU time without a turn of its event loop. */
const hungMs = 1_500;
const lookEveryMs = 250;

export class ProbedServer {
  readonly #target: SearchTarget;
  #server: MeasuredServer | undefined;
  #inputs = 0;

  constructor(target: SearchTarget) {
    this.#target = target;
  }

  async measure(text: string): Promise<Sample> {
    const server = await this.#started();
    const id = `i${this.#inputs++}`;
    const done = new AbortController();
    const sample = await Promise.race([this.#send(server, text, id), untilHung(server, done.signal)]).catch(
      () => undefined,
    );
    done.abort();
    if (sample !== undefined) return sample;
    await this.close();
    return { holdMs: hungMs, cpuMs: hungMs, statusCode: 0 };
  }

  async close(): Promise<void> {
    await this.#server?.close();
    this.#server = undefined;
  }

  async #started(): Promise<MeasuredServer> {
    if (this.#server !== undefined) return this.#server;
    const server = (this.#server = await startMeasuredServer());
    for (const request of this.#target.prepare?.() ?? []) await server.prepare(request);
    return server;
  }

  async #send(server: MeasuredServer, text: string, id: string): Promise<Sample> {
    await server.probe("mark");
    let [statusCode, response] = [0, ""];
    for (const request of this.#target.requests(text, id)) {
      ({ statusCode, response } = await server.sendWhenServed(request));
      if (statusCode >= 300) break;
    }
    const { stallMs, cpuMs } = await server.probe("mark");
    for (const request of this.#target.cleanUp?.(id, text) ?? []) await server.send(request);
    const isInternalError = statusCode >= 500 && (JSON.parse(response) as Status).reason === "InternalError";
    return { holdMs: stallMs, cpuMs, statusCode, isInternalError };
  }
}

/** A thread that has a turn responds to the probe. */
async function untilHung(server: MeasuredServer, signal: AbortSignal): Promise<undefined> {
  for (;;) {
    await sleep(lookEveryMs, undefined, { signal });
    const [startMs, probe] = [server.threadCpuMs(), server.probe("read")];
    while ((await Promise.race([probe, sleep(lookEveryMs, undefined, { signal })])) === undefined) {
      if (server.threadCpuMs() - startMs > hungMs) return undefined;
    }
  }
}
