// Reports start-up steps as health checks, under the names of the Kubernetes post-start hooks that do the same work.
import type { HealthCheck } from "@triarch/telemetry";

const hooks = (...names: readonly string[]): string[] => names.map((name) => `poststarthook/${name}`);

const checkNames = {
  caches: hooks(
    "generic-apiserver-start-informers",
    "start-apiextensions-informers",
    "crd-informer-synced",
    "storage-readiness",
    "start-kube-aggregator-informers",
  ),
  admission: hooks("start-apiserver-admission-initializer"),
  objects: hooks(
    "bootstrap-controller",
    "start-system-namespaces-controller",
    "scheduling/bootstrap-system-priority-classes",
  ),
  roles: hooks("rbac/bootstrap-roles"),
  trust: hooks("start-cluster-authentication-info-controller"),
  serviceAddresses: hooks("start-service-ip-repair-controllers"),
  controllers: [
    ...hooks(
      "start-apiextensions-controllers",
      "kube-apiserver-autoregistration",
      "apiservice-registration-controller",
      "apiservice-status-local-available-controller",
      "apiservice-status-remote-available-controller",
      "apiservice-openapi-controller",
    ),
    "autoregister-completion",
  ],
} as const;

type Step = keyof typeof checkNames;

export class StartupChecks {
  readonly #finished = new Set<string>();

  /** The step's checks pass once `work` has succeeded. */
  async track<T>(step: Step, work: Promise<T>): Promise<T> {
    const result = await work;
    this.finish(step);
    return result;
  }

  finish(step: Step): void {
    this.#finished.add(step);
  }

  checks(): readonly HealthCheck[] {
    return Object.entries(checkNames).flatMap(([step, names]) =>
      names.map((name) => ({ name, check: () => (this.#finished.has(step) ? undefined : "not finished") })),
    );
  }
}
