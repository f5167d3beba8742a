// A relay to the servers of a kubeconfig file, which it follows.
import { seededRng } from "@triarch/base";
import type { WithPlatform } from "@triarch/platform";
import type { Logger } from "@triarch/telemetry";
import type { ClusterAccess } from "./cluster-access.ts";
import { KubeconfigFile } from "./kubeconfig-file.ts";
import { startRelay, type ReloadableRelay } from "./relay.ts";
import { Transport } from "./transport.ts";

export interface KubeconfigRelay extends ReloadableRelay {
  /** Resolves when the file's current content is in use. Without a call, a change takes up to a second. */
  reload(): Promise<void>;
  /** The content that is in use. */
  access(): ClusterAccess;
}

/** @throws Error when the kubeconfig is invalid or the port is taken */
export async function startKubeconfigRelay(
  options: {
    readonly host: string;
    readonly port: number;
    readonly kubeconfigFile: string;
    readonly logger?: Logger;
    /** Default: the file's servers. */
    readonly backendsOf?: (access: ClusterAccess) => readonly string[];
    readonly onChange?: (url: string, healthy: boolean) => void;
  },
  { platform }: WithPlatform,
): Promise<KubeconfigRelay> {
  const { host, port, logger, onChange, backendsOf = ({ servers }) => servers } = options;
  const file = new KubeconfigFile(platform, options.kubeconfigFile);
  let access = await file.load();
  const transport = new Transport(platform, { access, clock: platform.clock, userAgent: "triarch-balancer" });
  const relay = await startRelay(
    {
      host,
      port,
      backends: backendsOf(access),
      rng: seededRng(platform.process.pid),
      probe: (url) => transport.authenticate().then(() => transport.probe(url)),
      knock: (url) => transport.knock(url),
      subscribe: (url, handlers) => transport.subscribe(url, handlers),
      onChange: (url, healthy) => {
        logger?.info({ url }, healthy ? "server is healthy" : "server is unhealthy");
        onChange?.(url, healthy);
      },
    },
    { platform },
  );
  file.follow((changed) => {
    access = changed;
    transport.setAccess(changed);
    relay.setBackends(backendsOf(changed));
    logger?.info({ servers: changed.servers }, "reloaded kubeconfig");
  }, logger);
  return {
    ...relay,
    access: () => access,
    reload: () => file.reload(),
    close: async () => {
      file.close();
      await relay.close();
      await transport.close();
    },
  };
}
