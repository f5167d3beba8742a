// The flags of a component's authenticated metrics port, and the retries that keep a problem with it from being fatal.
import { isIP } from "node:net";
import { InvalidArgumentError, type Command } from "commander";
import type { Platform } from "@triarch/platform";
import { portFlag } from "./flags.ts";
import type { MetricsServer, MetricsServerOptions } from "./metrics-server.ts";

const listenRetryMs = 10_000;

/** The flags that `addSecureMetricsFlags` declares. */
export interface SecureMetricsFlags {
  readonly metricsAddress?: string;
  readonly securePort?: number;
  readonly tlsCertFile?: string;
  readonly tlsPrivateKeyFile?: string;
}

/** Declares `--metrics-address`, `--secure-port` and the flags of its certificate. */
export function addSecureMetricsFlags(command: Command, port: number): Command {
  return command
    .option("--metrics-address <ip>", "also serve /metrics at this address, with TLS and authorization", ipFlag)
    .option("--secure-port <port>", "port at --metrics-address; 0 turns it off", portFlag, port)
    .option("--tls-cert-file <file>", "serving certificate for --metrics-address")
    .option("--tls-private-key-file <file>", "its key");
}

function ipFlag(value: string): string {
  if (isIP(value) === 0) throw new InvalidArgumentError("Use an IP address of this host.");
  return value;
}

type Listening = Pick<MetricsServerOptions, "host" | "port" | "tlsFiles">;

/** @returns undefined if the port is off. @throws Error if the certificate flags are missing */
export function secureListening(flags: SecureMetricsFlags): Listening | undefined {
  const { metricsAddress: host, securePort: port = 0, tlsCertFile, tlsPrivateKeyFile } = flags;
  if (host === undefined || port === 0) return undefined;
  if (tlsCertFile === undefined || tlsPrivateKeyFile === undefined) {
    throw new Error("--metrics-address needs --tls-cert-file and --tls-private-key-file");
  }
  return { host, port, tlsFiles: { certificateFile: tlsCertFile, keyFile: tlsPrivateKeyFile } };
}

/** Retries while the port is busy or the address is missing. @returns undefined if the signal aborted first */
export async function listenForMetrics(
  platform: Platform,
  options: MetricsServerOptions,
  signal: AbortSignal,
): Promise<MetricsServer | undefined> {
  const { startMetricsServer } = await import("./metrics-server.ts");
  for (let attempt = 0; !signal.aborted; attempt += 1) {
    try {
      return await startMetricsServer(platform, options);
    } catch (error) {
      const { host, port, logger } = options;
      if (attempt === 0) logger.warn({ host, port, error }, "cannot serve metrics to the network; retrying");
    }
    await platform.timers.sleep(listenRetryMs, { signal }).catch(() => undefined);
  }
  return undefined;
}
