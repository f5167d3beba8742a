// Finds CSI drivers. A driver's registrar listens on a socket in plugins_registry/, and the driver is registered for as
// long as that socket exists.
import type { FSWatcher } from "node:fs";
import { join } from "node:path";
import { dns1123Subdomain } from "@triarch/apimachinery";
import { backoffDelayMs, type Clock, messageOf, type Timers } from "@triarch/base";
import { GrpcClient } from "@triarch/local-grpc";
import type { Platform } from "@triarch/platform";
import type { Logger } from "@triarch/telemetry";
import { ConfigError } from "../../containers/config-source.ts";
import { SerialTask } from "../../model/serial-task.ts";
import type { PluginDirectory } from "../plugin-directory.ts";
import type { CallObserver } from "../volume-metrics.ts";
import { registrationApi } from "./csi-api.ts";
import { Driver } from "./driver.ts";

export interface DriverRegistryOptions {
  readonly pluginDirectory: PluginDirectory;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly logger: Logger;
  readonly timeCall: CallObserver;
  /** Makes a new driver known to the cluster. If it rejects, so does the registration. */
  readonly install: (driver: Driver) => Promise<void>;
  /** A driver has become usable, or is gone. */
  readonly changed: () => void;
}

interface Registrar {
  /** Differs when the socket has been replaced. */
  readonly identity: string;
  /** Infinity during an attempt, and after a successful one. */
  retryAtMs: number;
  failures: number;
  driver?: Driver;
}

const registrarsMax = 128;
const registrarTimeoutMs = 10_000;
/** Finds what the watch does not report: sockets in subdirectories. */
const rescanMs = 10_000;
const retryFirstMs = 250;
const retryMaxMs = 60_000;
const driverNameLengthMax = 63;

export class DriverRegistry {
  readonly #platform: Platform;
  readonly #options: DriverRegistryOptions;
  readonly #scans: SerialTask;
  /** By socket path, oldest first. */
  readonly #registrars = new Map<string, Registrar>();
  #watcher: FSWatcher | undefined;

  constructor(platform: Platform, options: DriverRegistryOptions) {
    this.#platform = platform;
    this.#options = options;
    this.#scans = new SerialTask(options.timers, () =>
      this.#scan().catch((error: unknown) => {
        options.logger.warn({ error: String(error) }, "failed to look for CSI drivers");
        return retryMaxMs;
      }),
    );
  }

  async start(): Promise<void> {
    const { pluginDirectory } = this.#options;
    await pluginDirectory.create();
    this.#scans.request();
    this.#watcher = this.#platform.files.watch(pluginDirectory.registry, { persistent: false }, () =>
      this.#scans.request(),
    );
    this.#watcher.on("error", () => this.#scans.request());
  }

  close(): void {
    this.#watcher?.close();
    void this.#scans.close();
    for (const { driver } of this.#registrars.values()) driver?.close();
    this.#registrars.clear();
  }

  /** By name. Of two registrations of one driver, the later counts. */
  drivers(): ReadonlyMap<string, Driver> {
    return new Map([...this.#registrars.values()].flatMap(({ driver }) => (driver ? [[driver.name, driver]] : [])));
  }

  /** @throws ConfigError if the driver is not registered */
  require(name: string): Driver {
    const driver = this.drivers().get(name);
    if (driver !== undefined) return driver;
    throw new ConfigError(`driver name ${name} not found in the list of registered CSI drivers`);
  }

  async #scan(): Promise<number> {
    const { pluginDirectory, clock, logger, changed } = this.#options;
    const sockets = await socketsIn(this.#platform, pluginDirectory.registry);
    for (const [path, { identity, driver }] of this.#registrars) {
      if (sockets.get(path) === identity) continue;
      this.#registrars.delete(path);
      if (driver === undefined) continue;
      driver.close();
      logger.info({ driver: driver.name }, "CSI driver unregistered");
      changed();
    }
    const nowMs = clock.monotonicMs();
    for (const [path, identity] of sockets) {
      const registrar = this.#registrars.get(path) ?? { identity, retryAtMs: nowMs, failures: 0 };
      this.#registrars.set(path, registrar);
      if (registrar.retryAtMs <= nowMs) void this.#attempt(path, registrar);
    }
    return Math.min(rescanMs, ...[...this.#registrars.values()].map(({ retryAtMs }) => retryAtMs - nowMs));
  }

  async #attempt(path: string, registrar: Registrar): Promise<void> {
    const { clock, logger, changed } = this.#options;
    registrar.retryAtMs = Infinity;
    try {
      const driver = await this.#register(path);
      if (this.#registrars.get(path) !== registrar) driver.close();
      else registrar.driver = driver;
      logger.info({ driver: driver.name }, "CSI driver registered");
    } catch (error) {
      // A registrar that was killed leaves its socket behind.
      const level = registrar.failures === 0 ? "warn" : "debug";
      logger[level]({ socket: path, error: messageOf(error) }, "failed to register a plugin, retrying");
      registrar.retryAtMs =
        clock.monotonicMs() + backoffDelayMs(registrar.failures, { firstMs: retryFirstMs, maxMs: retryMaxMs });
      registrar.failures += 1;
      this.#scans.request();
    }
    changed();
  }

  async #register(path: string): Promise<Driver> {
    const { pluginDirectory, timeCall, install } = this.#options;
    const client = new GrpcClient(path);
    const options = { timeoutMs: registrarTimeoutMs };
    try {
      const info = await client.call(registrationApi.getInfo, {}, options);
      const endpoint = pluginDirectory.onNode(info.endpoint.replace(/^unix:\/\//, "")) || path;
      const driver = new Driver(info.name, endpoint, timeCall);
      try {
        validatePlugin(info);
        await install(driver);
        await client.call(registrationApi.notify, { registered: true }, options);
        return driver;
      } catch (error) {
        driver.close();
        await client.call(registrationApi.notify, { error: messageOf(error) }, options).catch(() => undefined);
        throw error;
      }
    } finally {
      client.close();
    }
  }
}

/** The name becomes part of paths. */
function validatePlugin(info: { type: string; name: string; supportedVersions: readonly string[] }): void {
  const { type, name, supportedVersions } = info;
  if (type !== "CSIPlugin") throw new ConfigError(`plugins of type "${type}" are not supported`);
  if (name.length > driverNameLengthMax || dns1123Subdomain(name.toLowerCase()).length > 0) {
    throw new ConfigError(`the driver name ${JSON.stringify(name)} must be a DNS name of at most 63 characters`);
  }
  if (!supportedVersions.some((version) => /^v?1\./.test(version))) {
    throw new ConfigError(`driver ${name} must support CSI 1.x`);
  }
}

/** The identity of each socket, by path. Sockets beyond `registrarsMax` are ignored. */
async function socketsIn(platform: Platform, directory: string): Promise<ReadonlyMap<string, string>> {
  const entries = await platform.files.readdir(directory, { recursive: true, withFileTypes: true });
  const sockets = new Map<string, string>();
  for (const entry of entries.filter((found) => found.isSocket() && !found.name.startsWith("."))) {
    const path = join(entry.parentPath, entry.name);
    const stats = await platform.files.lstat(path).catch(() => undefined);
    if (stats !== undefined && sockets.size < registrarsMax) sockets.set(path, `${stats.ino}/${stats.mtimeMs}`);
  }
  return sockets;
}
