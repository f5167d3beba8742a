// A standalone API server in the test's thread. Its store is in memory, and outlives a stop.
import { systemClock } from "@triarch/base";
import { memoryStore } from "@triarch/etcd-server";
import { serveApi, standaloneServer } from "@triarch/kube-apiserver";
import { systemPlatform } from "@triarch/platform";
import { createLogger, Registry } from "@triarch/telemetry";

export interface TestApiServer {
  start(): Promise<void>;
  /** Does nothing if it is stopped. */
  stop(): Promise<void>;
}

/** @param dataDir holds the certificates, in `pki` */
export async function prepareApiServer(dataDir: string, port: number): Promise<TestApiServer> {
  const serviceCidr = "10.96.0.0/16";
  const options = await standaloneServer(
    {
      dataDir,
      port,
      token: undefined,
      secure: true,
      serviceCidr,
      logLevels: "error",
    },
    { platform: systemPlatform },
  );
  const store = memoryStore({ clock: systemClock });
  const logger = createLogger(
    { component: "apiserver", levels: options.logLevels, destination: process.stderr },
    { platform: systemPlatform },
  );
  let server: Awaited<ReturnType<typeof serveApi>> | undefined;
  return {
    async start() {
      // With `test`, a stop does not wait for the clients to leave.
      server = await serveApi(systemPlatform, { ...options, store, logger, metrics: new Registry(), test: {} });
    },
    async stop() {
      await server?.close();
      server = undefined;
    },
  };
}
