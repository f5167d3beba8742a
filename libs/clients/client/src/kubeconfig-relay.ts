// A relay to the masters of a kubeconfig file, which it follows.
import { seededRng, systemClock } from "@triarch/base";
import type { Logger } from "@triarch/telemetry";
import { KubeconfigFile } from "./kubeconfig-file.ts";
import { startRelay, type ReloadableRelay } from "./relay.ts";
import { Transport } from "./transport.ts";

export interface KubeconfigRelay extends ReloadableRelay {
  /** Resolves when the file's current content is in use. Without a call, a change takes up to a second. */
  reload(): Promise<void>;
}

/** @throws Error when the kubeconfig is invalid or the port is taken */
export async function startKubeconfigRelay(options: {
  readonly host: string;
  readonly port: number;
  readonly kubeconfigFile: string;
  readonly logger?: Logger;
}): Promise<KubeconfigRelay> {
  const { host, port, logger } = options;
  const file = new KubeconfigFile(options.kubeconfigFile);
  const access = await file.load();
  const transport = new Transport({ access, clock: systemClock, userAgent: "triarch-balancer" });
  const relay = await startRelay({
    host,
    port,
    backends: access.servers,
    rng: seededRng(process.pid),
    probe: (url) => transport.authenticate().then(() => transport.probe(url)),
    onChange: (url, healthy) => logger?.info({ url }, healthy ? "master is healthy" : "master is unhealthy"),
  });
  file.follow((changed) => {
    transport.setAccess(changed);
    relay.setBackends(changed.servers);
    logger?.info({ masters: changed.servers }, "reloaded kubeconfig");
  }, logger);
  return {
    ...relay,
    reload: () => file.reload(),
    close: async () => {
      file.close();
      await relay.close();
      await transport.close();
    },
  };
}
