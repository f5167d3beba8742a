// The two networks on which the contract tests run, and simulated machines for the other tests.
import { once, type EventEmitter } from "node:events";
import type { AddressInfo, Server } from "node:net";
import { setImmediate as nextTurn } from "node:timers/promises";
import { systemPlatform, type Network } from "@triarch/platform";
import t, { type Test } from "tap";
import { Lan, type NetworkStack } from "../../src/network/lan.ts";
import { networkPort } from "../../src/network/ports.ts";
import { Simulation } from "../../src/time/simulation.ts";
import { Task } from "../../src/time/task.ts";

/** Enough for the chains of immediates that an event starts. */
const turnsPerEvent = 8;

export interface Process {
  readonly stack: NetworkStack;
  readonly task: Task;
  readonly network: Network;
}

export class World {
  readonly simulation: Simulation;
  readonly #lan: Lan;
  readonly #startMs = Date.now();

  constructor(seed = 1) {
    this.simulation = new Simulation(seed);
    this.#lan = new Lan(this.simulation);
  }

  get nowMs(): number {
    return this.simulation.events.nowMs;
  }

  machine(address: string, clockOffsetMs = 0): Process {
    return this.process(this.#lan.attach(address), clockOffsetMs);
  }

  process(stack: NetworkStack, clockOffsetMs = 0): Process {
    const task = new Task(this.simulation, (error) => t.error(error));
    return { stack, task, network: networkPort(stack, task, () => this.#startMs + this.nowMs + clockOffsetMs) };
  }

  sleep(delayMs: number): Promise<void> {
    return new Promise((resolve) => this.simulation.events.add(delayMs, resolve));
  }

  /** Replaces `Simulation.run`, whose "beforeExit" listener would conflict with tap's. */
  async run<T>(outcome: Promise<T>): Promise<T> {
    const state = { isSettled: false };
    void Promise.allSettled([outcome]).then(() => (state.isSettled = true));
    for (;;) {
      for (let turn = 0; turn < turnsPerEvent; turn++) await nextTurn();
      if (state.isSettled) return outcome;
      if (!this.simulation.events.runNext()) throw new Error("the test waits, and no event is left");
    }
  }
}

export function simulated(name: string, run: (t: Test, world: World) => Promise<void>): void {
  void t.test(name, (test) => {
    const world = new World();
    return world.run(run(test, world));
  });
}

export function contract(name: string, run: (t: Test, network: Network) => Promise<void>): void {
  void t.test(`${name} (system)`, (test) => run(test, systemPlatform.network));
  simulated(`${name} (simulated)`, (test, world) => run(test, world.machine("10.0.0.1").network));
}

/** @returns the port, which is closed after the test */
export async function listen(test: Test, server: Server, host = "127.0.0.1", port = 0): Promise<number> {
  await once(server.listen(port, host), "listening");
  test.teardown(() => void server.close());
  return (server.address() as AddressInfo).port;
}

export async function next<T>(emitter: EventEmitter, event: string): Promise<T> {
  return ((await once(emitter, event)) as [T])[0];
}

export async function errorCode(emitter: EventEmitter, event = "error"): Promise<string | undefined> {
  return (await next<NodeJS.ErrnoException>(emitter, event)).code;
}
