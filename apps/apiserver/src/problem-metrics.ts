// /metrics/problems: what `triarch status` finds wrong, which the supervisor finds out for each scrape.
import { dirname } from "node:path";
import type { Platform } from "@triarch/platform";
import { SupervisorClient, supervisorPaths } from "@triarch/supervisor";
import { Gauge, Registry } from "@triarch/telemetry";

/** @param installation.directory is directly in the data directory */
export async function problemMetrics(
  platform: Platform,
  installation: { readonly directory: string },
): Promise<string> {
  const supervisor = new SupervisorClient(supervisorPaths(dirname(installation.directory)), { platform });
  const counts = await supervisor.call<Readonly<Record<string, number>>>("problems");
  const registry = new Registry();
  const help = "The number of problems with this code that `triarch status` reports on this server";
  const gauge = new Gauge({ name: "triarch_problems", help, labelNames: ["code"], registers: [registry] });
  for (const [code, count] of Object.entries(counts)) gauge.set({ code }, count);
  return registry.metrics();
}
