import type { EtcdServer, RunningStore } from "@triarch/etcd-server";
import { systemPlatform as platform } from "@triarch/platform";
import { createRegistry, silentLogger } from "@triarch/telemetry";
import { startEtcdGrpc } from "../src/index.ts";
import { startLoneStore } from "./lone-store.ts";

/** One member behind a plaintext port, for tests that talk to real etcd in the same way. */
export interface PlainPort {
  readonly url: string;
  readonly server: EtcdServer;
  close(): Promise<void>;
}

export async function startPlainPort(
  dir: string,
  options: Parameters<typeof startLoneStore>[1] = {},
): Promise<PlainPort> {
  return openPlainPort(await startLoneStore(dir, options));
}

/** @param server the store's server, or a test double */
export async function openPlainPort(store: RunningStore, server: EtcdServer = store.server): Promise<PlainPort> {
  const port = await startEtcdGrpc(
    {
      server,
      host: "127.0.0.1",
      port: 0,
      tls: undefined,
      logger: silentLogger,
      registry: createRegistry(),
    },
    { platform },
  );
  return {
    url: port.url,
    server,
    async close() {
      await port.close();
      await store.close();
    },
  };
}
