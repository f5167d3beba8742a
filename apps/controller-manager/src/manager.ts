// One term of leadership: builds the controllers and runs each as soon as its own caches have synced.
import { createEventRecorder } from "@triarch/client";
import { controllers } from "./all-controllers.ts";
import { SharedInformers, type ControllerContext, type ControllerFactory } from "./controller.ts";
import { limitEvents } from "./toolkit/event-limit.ts";

/** The controllers of one leader. */
export interface Manager {
  readonly informers: SharedInformers;
  /** Resolves after `signal` aborts and the reconciles in flight have finished. */
  run(signal: AbortSignal): Promise<void>;
}

/** A resource that cannot be listed blocks only the controllers that read it. */
export function createManager(
  base: Omit<ControllerContext, "informers" | "recorder">,
  factories: readonly ControllerFactory[] = controllers,
): Manager {
  const { client, clock, rng, logger } = base;
  const informers = new SharedInformers({ client, clock, rng, logger });
  const context: ControllerContext = {
    ...base,
    informers,
    recorder: (component) => limitEvents(createEventRecorder({ client, component, clock, rng }), clock),
  };
  const tracked = factories.map((factory) => informers.track(() => factory(context)));
  return {
    informers,
    async run(signal) {
      const names = tracked.map(({ built }) => built.name);
      const tasks = [
        informers.start(signal).then(() => logger.info({ controllers: names }, "controllers started")),
        ...tracked.map(({ built, synced }) => synced().then(() => built.run(signal))),
      ];
      const unlessStopped = (error: unknown): void => {
        if (!signal.aborted) throw error;
      };
      await Promise.all(tasks.map((task) => task.catch(unlessStopped)));
    },
  };
}
