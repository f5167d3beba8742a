// Reports start-up steps as /readyz checks, under the names of the equivalent Kubernetes post-start hooks.
import type { HealthCheck } from "@triarch/telemetry";

const hookNames = {
  objects: ["bootstrap-controller", "scheduling/bootstrap-system-priority-classes"],
  roles: ["rbac/bootstrap-roles"],
  trust: ["start-cluster-authentication-info-controller"],
} as const;

export class StartupChecks {
  readonly #finished = new Set<string>();

  /** The step's checks pass once `work` has succeeded. */
  async track(step: keyof typeof hookNames, work: Promise<unknown>): Promise<void> {
    await work;
    this.#finished.add(step);
  }

  checks(): readonly HealthCheck[] {
    return Object.entries(hookNames).flatMap(([step, names]) =>
      names.map((name) => ({
        name: `poststarthook/${name}`,
        check: () => (this.#finished.has(step) ? undefined : "not finished"),
      })),
    );
  }
}
