// The balanced address that kubectl uses, with its metrics and health endpoints.
import { startKubeconfigRelay, type KubeconfigRelay } from "@triarch/client";
import type { WithPlatform } from "@triarch/platform";
import { createLogger, createRegistry, Gauge, startHealthServer, type Registry } from "@triarch/telemetry";
import { messageOf, OperationError } from "@triarch/reporting";

export interface BalancerOptions {
  /** HOST:PORT. */
  readonly listen: string;
  readonly kubeconfig: string;
  readonly healthPort: string;
}

/** Runs the balancer in this process. It follows the kubeconfig without closing its port. */
export async function startBalancer(
  options: BalancerOptions,
  { platform }: WithPlatform,
): Promise<Pick<KubeconfigRelay, "reload" | "close">> {
  const [, host, port] = /^\[?(.+?)\]?:(\d+)$/.exec(options.listen) ?? [];
  if (host === undefined) throw new OperationError("usage", `--listen takes HOST:PORT, not "${options.listen}"`);
  const logger = createLogger({ component: "balancer" }, { platform });
  const resources = new AsyncDisposableStack();
  try {
    const relay = await startKubeconfigRelay(
      { host, port: Number(port), kubeconfigFile: options.kubeconfig, logger },
      { platform },
    );
    resources.defer(() => relay.close());
    const check = (): string | undefined =>
      relay.servers().some(({ healthy }) => healthy) ? undefined : "no API server is healthy";
    const health = await startHealthServer(
      {
        host: "127.0.0.1",
        port: Number(options.healthPort),
        registry: metricsOf(relay),
        readyz: [{ name: "servers", check }],
      },
      { platform },
    );
    resources.defer(() => health.close());
    logger.info({ listen: options.listen, servers: relay.servers().map(({ url }) => url) }, "balancing");
    return { reload: () => relay.reload(), close: () => resources.disposeAsync() };
  } catch (error) {
    await resources.disposeAsync();
    throw new OperationError("portInUse", `cannot start the balancer on ${options.listen}: ${messageOf(error)}`, {
      cause: error,
    });
  }
}

function metricsOf(relay: KubeconfigRelay): Registry {
  const registry = createRegistry("balancer");
  for (const [field, help] of [
    ["healthy", "1 while the server receives new connections, otherwise 0"],
    ["connections", "open connections to the server"],
  ] as const) {
    new Gauge({
      name: `balancer_master_${field}`,
      help,
      labelNames: ["url"],
      registers: [registry],
      collect() {
        this.reset();
        for (const server of relay.servers()) this.set({ url: server.url }, Number(server[field]));
      },
    });
  }
  return registry;
}
