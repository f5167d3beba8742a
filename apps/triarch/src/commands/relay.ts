import { once } from "node:events";
import type { Platform } from "@triarch/platform";
import { startBalancer, type BalancerOptions } from "@triarch/host";

/** `triarch relay`: the balancer as a process of its own, until `signal` aborts. */
export async function relayCommand(platform: Platform, options: BalancerOptions, signal: AbortSignal): Promise<number> {
  const balancer = await startBalancer(options, { platform });
  if (!signal.aborted) await once(signal, "abort");
  await balancer.close();
  return 0;
}
