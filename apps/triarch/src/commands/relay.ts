import { once } from "node:events";
import { startBalancer, type BalancerOptions } from "@triarch/provision";

/** `triarch relay`: the balancer as a process of its own, until `signal` aborts. */
export async function relayCommand(options: BalancerOptions, signal: AbortSignal): Promise<number> {
  const balancer = await startBalancer(options);
  if (!signal.aborted) await once(signal, "abort");
  await balancer.close();
  return 0;
}
