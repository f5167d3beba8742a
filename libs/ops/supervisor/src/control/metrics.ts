import { createRegistry, Gauge, type Registry } from "@triarch/telemetry";
import type { Supervisor, SupervisorGauge } from "./supervisor.ts";

/** The supervisor's metrics, computed at each scrape. */
export function supervisorMetrics(supervisor: Supervisor): Registry {
  const registry = createRegistry("supervisor");
  const restarts: SupervisorGauge = {
    name: "supervisor_process_restarts",
    help: "Restarts since the supervisor started",
    label: "process",
    read: async () => [...supervisor.processes].map(([name, child]) => [name, child.status.restarts]),
  };
  for (const { name, help, label, read } of [restarts, ...(supervisor.options.gauges ?? [])]) {
    new Gauge({
      name,
      help,
      labelNames: [label],
      registers: [registry],
      async collect() {
        for (const [labelValue, value] of await read()) this.set({ [label]: labelValue }, value);
      },
    });
  }
  return registry;
}
