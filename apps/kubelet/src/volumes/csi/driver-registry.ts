// Finds CSI drivers. A driver's registrar listens on a socket in plugins_registry/, and the driver is registered for as
// long as that socket exists. Device plugins and DRA drivers register in the same way, and are passed on.
import type { FSWatcher } from "node:fs";
import { join } from "node:path";
import { dns1123Subdomain } from "@triarch/apimachinery";
import { backoffDelayMs, type Clock, messageOf, type Timers } from "@triarch/base";
import type { Platform } from "@triarch/platform";
import type { Logger } from "@triarch/telemetry";
import type { Value } from "@triarch/protobuf";
import { socketClient } from "@triarch/grpc";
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
  /** Connects to a device plugin, or throws. Absent: this kubelet runs none. */
  readonly connectDevicePlugin?: ((plugin: DevicePluginInfo) => Connection) | undefined;
  /** Connects to the plugin of a DRA driver, or throws. */
  readonly connectClaimDriver?: ((plugin: PluginEndpoint) => Connection) | undefined;
}

export interface PluginEndpoint {
  readonly name: string;
  readonly socketPath: string;
  readonly versions: readonly string[];
}

export interface DevicePluginInfo {
  readonly resourceName: string;
  readonly socketPath: string;
  readonly versions: readonly string[];
}

interface Connection {
  close(): void;
}

/** A CSI driver is its own connection. */
interface Registration {
  readonly kind: "CSI driver" | "DRA driver" | "device plugin";
  readonly name: string;
  readonly connection: Connection;
  readonly driver?: Driver;
}

type PluginInfo = Value<typeof registrationApi.getInfo.response>;

interface Registrar {
  /** Differs when the socket has been replaced. */
  readonly identity: string;
  /** Infinity during an attempt, and after a successful one. */
  retryAtMs: number;
  failures: number;
  registration?: Registration;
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
    for (const { registration } of this.#registrars.values()) registration?.connection.close();
    this.#registrars.clear();
  }

  /** By name. Of two registrations of one driver, the later counts. */
  drivers(): ReadonlyMap<string, Driver> {
    const drivers = [...this.#registrars.values()].flatMap(({ registration }) => registration?.driver ?? []);
    return new Map(drivers.map((driver) => [driver.name, driver]));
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
    for (const [path, { identity, registration }] of this.#registrars) {
      if (sockets.get(path) === identity) continue;
      this.#registrars.delete(path);
      if (registration === undefined) continue;
      registration.connection.close();
      logger.info({ driver: registration.name }, `${registration.kind} unregistered`);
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
      const registration = await this.#register(path);
      if (this.#registrars.get(path) !== registrar) registration.connection.close();
      else registrar.registration = registration;
      logger.info({ driver: registration.name }, `${registration.kind} registered`);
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

  async #register(path: string): Promise<Registration> {
    const { pluginDirectory, install } = this.#options;
    const client = socketClient(path);
    const options = { timeoutMs: registrarTimeoutMs };
    try {
      const info = await client.call(registrationApi.getInfo, {}, options);
      const endpoint = pluginDirectory.onNode(info.endpoint.replace(/^unix:\/\//, "")) || path;
      let registration: Registration | undefined;
      try {
        registration = this.#connect(info, endpoint);
        if (registration.driver !== undefined) await install(registration.driver);
        await client.call(registrationApi.notify, { registered: true }, options);
        return registration;
      } catch (error) {
        registration?.connection.close();
        await client.call(registrationApi.notify, { error: messageOf(error) }, options).catch(() => undefined);
        throw error;
      }
    } finally {
      client.close();
    }
  }

  #connect(info: PluginInfo, socketPath: string): Registration {
    const { connectDevicePlugin, connectClaimDriver, timeCall } = this.#options;
    const { type, name, supportedVersions: versions } = info;
    if (type === "DevicePlugin") {
      if (connectDevicePlugin === undefined)
        throw new ConfigError("device plugins need the kubelet's --device-plugin-dir");
      const connection = connectDevicePlugin({ resourceName: name, socketPath, versions });
      return { kind: "device plugin", name, connection };
    }
    if (type === "DRAPlugin" && connectClaimDriver !== undefined) {
      validateName(name);
      return { kind: "DRA driver", name, connection: connectClaimDriver({ name, socketPath, versions }) };
    }
    if (type !== "CSIPlugin") throw new ConfigError(`plugins of type "${type}" are not supported`);
    validateName(name);
    if (!versions.some((version) => /^v?1\./.test(version)))
      throw new ConfigError(`driver ${name} must support CSI 1.x`);
    const driver = new Driver(name, socketPath, timeCall);
    return { kind: "CSI driver", name, connection: driver, driver };
  }
}

/** The name becomes part of paths. */
function validateName(name: string): void {
  if (name.length > driverNameLengthMax || dns1123Subdomain(name.toLowerCase()).length > 0) {
    throw new ConfigError(`the driver name ${JSON.stringify(name)} must be a DNS name of at most 63 characters`);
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
