// An internal watch for the server itself. It delivers every existing object and then every change until it is closed.
import type { ResourceInfo } from "@triarch/api";
import type { PlatformTimer, WithPlatform } from "@triarch/platform";
import type { ResourceStore, WatchEvent, WatchSubscription } from "./index.ts";
import { isCorruptRow } from "./readable.ts";

export interface ResourceFollower {
  close(): void;
}

/** The watch restarts after this time, or `retryMs` after a failure. Each restart delivers all objects again. */
const watchMs = 600_000;
const retryMs = 1_000;

export function followResource(
  store: ResourceStore,
  resource: ResourceInfo,
  onEvent: (event: WatchEvent & { readonly kind: "object" }) => void,
  { platform }: WithPlatform,
): ResourceFollower {
  let isClosed = false;
  let timer: PlatformTimer | undefined;
  let subscription: WatchSubscription | undefined;
  const follow = (): void => {
    subscription = store.watch(
      resource,
      { timeoutMs: watchMs },
      {
        event: (event) => {
          try {
            if (event.kind === "object") onEvent(event);
          } catch (error) {
            // An undecodable row must not stop the server. Clients that read it get the error.
            if (!isCorruptRow(error)) throw error;
          }
          return true;
        },
        end: (end) => {
          subscription = undefined;
          if (!isClosed && end.kind !== "closed")
            timer = platform.timers.after(end.kind === "timeout" ? 0 : retryMs, follow);
        },
      },
    );
  };
  follow();
  return {
    close: () => {
      isClosed = true;
      timer?.cancel();
      subscription?.close();
    },
  };
}
