// Whether a machine is on the network. Its kernel responds to a TCP connection whatever its processes do.
import { knock } from "@triarch/net";
import type { Platform } from "@triarch/platform";

export const attemptMs = 250;
/** A node that was slow and not lost must be able to return. */
const onlyAttemptMs = 1_000;

export interface PeerCheck {
  readonly host: string;
  /** The first attempt uses only the first. A listener that hangs drops connections once its backlog is full. */
  readonly ports: readonly number[];
  readonly attempts: number;
  /** Called after two attempts without a response. */
  readonly onDoubt?: (() => void) | undefined;
}

/**
 * A late response to any attempt counts, so a slow link is not a lost one.
 * @returns the port that has responded first, or undefined if none has
 */
export function respondingPort(
  platform: Pick<Platform, "network" | "timers">,
  { host, ports, attempts, onDoubt }: PeerCheck,
): Promise<number | undefined> {
  const result = Promise.withResolvers<number | undefined>();
  let outstanding = 0;
  let next: Disposable | undefined;
  const attempt = (index: number): void => {
    if (index === 2) onDoubt?.();
    const isLast = index + 1 === attempts;
    next = isLast ? undefined : platform.timers.after(attemptMs, () => attempt(index + 1));
    for (const port of index === 0 && !isLast ? ports.slice(0, 1) : ports) {
      outstanding++;
      void knock(platform, { host, port }, attempts === 1 ? onlyAttemptMs : (attempts - index) * attemptMs).then(
        (outcome) => {
          outstanding--;
          if (outcome !== "silent") result.resolve(port);
          else if (outstanding === 0 && next === undefined) result.resolve(undefined);
        },
      );
    }
  };
  attempt(0);
  return result.promise.finally(() => next?.[Symbol.dispose]());
}
