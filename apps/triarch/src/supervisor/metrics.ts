import { createRegistry, Gauge, type Registry } from "@triarch/telemetry";
import { certificateStates } from "../cluster/certificate-states.ts";
import type { Supervisor } from "./supervisor.ts";

/** The supervisor's metrics, computed at each scrape. */
export function supervisorMetrics(supervisor: Supervisor): Registry {
  const registry = createRegistry("supervisor");
  new Gauge({
    name: "supervisor_process_restarts",
    help: "Restarts since the supervisor started",
    labelNames: ["process"],
    registers: [registry],
    collect() {
      for (const [name, child] of supervisor.processes) this.set({ process: name }, child.status.restarts);
    },
  });
  new Gauge({
    name: "supervisor_certificate_expiration_timestamp_seconds",
    help: "When each certificate of this machine expires; 0 if it is unreadable",
    labelNames: ["name"],
    registers: [registry],
    async collect() {
      for (const { name, expiresAtMs } of await certificateStates(supervisor.topology, Date.now()))
        this.set({ name }, expiresAtMs / 1000);
    },
  });
  return registry;
}
