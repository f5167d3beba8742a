// Follows the runtime's configuration, so that a handler or a feature that is added needs no restart of the kubelet.
import { isDeepStrictEqual } from "node:util";
import type { NodeStatus } from "@triarch/apimachinery";
import { messageOf, type Timers } from "@triarch/base";
import type { NodeRuntime } from "@triarch/cri";
import type { Logger } from "@triarch/telemetry";
import { SerialTask } from "../model/serial-task.ts";

export interface RuntimeHandlersOptions {
  readonly runtime: Pick<NodeRuntime, "features" | "reloadFeatures">;
  readonly timers: Timers;
  readonly logger: Pick<Logger, "debug">;
  readonly changed: () => void;
}

const periodMs = 60_000;

export class RuntimeHandlers {
  /** For the Node's status. Undefined until the runtime has reported them. */
  list: NodeStatus["runtimeHandlers"];
  readonly #rounds: SerialTask;

  constructor({ runtime, timers, logger, changed }: RuntimeHandlersOptions) {
    const read = async (): Promise<void> => {
      if (this.list !== undefined) await runtime.reloadFeatures?.();
      const list = (await runtime.features()).handlers?.map(({ name, recursiveReadOnly, userNamespaces }) => ({
        name,
        features: { recursiveReadOnlyMounts: recursiveReadOnly, userNamespaces },
      }));
      if (isDeepStrictEqual(list, this.list)) return;
      this.list = list;
      changed();
    };
    this.#rounds = new SerialTask(timers, async () => {
      // The node's Ready condition reports a runtime that is down.
      await read().catch((error: unknown) =>
        logger.debug({ error: messageOf(error) }, "cannot read the runtime's features"),
      );
      return runtime.reloadFeatures === undefined ? undefined : periodMs;
    });
  }

  start(): void {
    this.#rounds.request();
  }

  close(): void {
    void this.#rounds.close();
  }
}
