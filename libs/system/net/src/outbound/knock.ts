import type { Platform } from "@triarch/platform";

/**
 * Opens a TCP connection and closes it. The kernel accepts or refuses it, even if no process of its machine runs.
 * @returns "failed" if this machine could not ask
 */
export function knock(
  { network, timers }: Pick<Platform, "network" | "timers">,
  target: { readonly host: string; readonly port: number },
  timeoutMs: number,
): Promise<"open" | "refused" | "silent" | "failed"> {
  return new Promise((resolve) => {
    const socket = network.connect(target);
    const end = (result: "open" | "refused" | "silent" | "failed"): void => {
      timer.cancel();
      socket.destroy();
      resolve(result);
    };
    // After a pause of this process, the timer fires before the response that is waiting is read.
    const timer = timers.after(timeoutMs, () => void timers.nextTurn().then(() => end("silent")));
    socket.once("connect", () => end("open"));
    socket.on("error", ({ code = "" }: NodeJS.ErrnoException) => {
      if (code === "ECONNREFUSED" || code === "ECONNRESET") end("refused");
      else end(unreachableCodes.includes(code) ? "silent" : "failed");
    });
  });
}

const unreachableCodes = ["EHOSTUNREACH", "EHOSTDOWN", "ENETUNREACH", "ETIMEDOUT"];
