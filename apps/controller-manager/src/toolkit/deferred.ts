// Controllers that need `@triarch/api` are loaded when their first object appears. Many clusters never have one.
import { addAbortListener } from "node:events";
import type { ResourceRef } from "@triarch/client";
import type { ControllerFactory } from "../controller.ts";

/** @param refs the resource that triggers loading, then every other shared informer that the controller uses */
export function deferred(
  name: string,
  refs: readonly ResourceRef[],
  load: () => Promise<ControllerFactory>,
): ControllerFactory {
  return (context) => {
    const [trigger] = refs.map((ref) => context.informers.get(ref));
    return {
      name,
      async run(signal) {
        await new Promise((resolve) => {
          trigger?.onChange(resolve);
          addAbortListener(signal, resolve);
        });
        if (!signal.aborted) await (await load())(context).run(signal);
      },
    };
  };
}
