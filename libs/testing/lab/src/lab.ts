// A router and its machines. Nothing connects them to the outer machine's network.
// `LightLab` and `SystemdLab` are the back ends, and differ in what a machine is.
import { assertDefined } from "@triarch/base";
import type { Machine } from "./machine.ts";
import type { NetworkNamespace } from "./namespace.ts";

export abstract class Lab<Shape, M extends Machine = Machine> implements AsyncDisposable {
  abstract readonly router: NetworkNamespace;
  /** For the test's own files too. It is removed with the lab. */
  abstract readonly folder: string;
  readonly machines: M[] = [];

  /** @returns it when it is plugged in and runs commands */
  abstract addMachine(shape: Shape): Promise<M>;

  /** It may be repeated. */
  abstract destroy(): Promise<void>;

  /** The latest of that name. */
  machine(name: string): M {
    return assertDefined(
      this.machines.findLast((machine) => machine.name === name),
      `a machine is named ${name}`,
    );
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.destroy();
  }
}
