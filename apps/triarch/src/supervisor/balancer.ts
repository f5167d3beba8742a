import { setTimeout as delay } from "node:timers/promises";
import { relayCommand } from "../commands/relay.ts";
import { isListening } from "../cluster/ports.ts";

/** Runs the balancer in this process. `reload` resolves when it uses the current kubeconfig. */
export async function startBalancer(options: Parameters<typeof relayCommand>[0]) {
  const start = async (): Promise<() => Promise<unknown>> => {
    const stop = new AbortController();
    const running = relayCommand(options, stop.signal);
    while (!(await Promise.race([running, isListening(new URL(`https://${options.listen}`))]))) await delay(10);
    return () => {
      stop.abort();
      return running;
    };
  };
  let close = await start();
  return {
    close: () => close(),
    reload: async () => {
      await close();
      close = await start();
    },
  };
}
