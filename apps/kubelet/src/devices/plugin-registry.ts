// Accepts the registrations of device plugins, and follows the devices that each one lists.
import { join } from "node:path";
import { isFileName } from "@triarch/base";
import { grpcCodes, handle, GrpcError, serveGrpc, type GrpcServer, socketClient, type GrpcClient } from "@triarch/grpc";
import type { Platform } from "@triarch/platform";
import type { Logger } from "@triarch/telemetry";
import type { Value } from "@triarch/protobuf";
import type { DevicePluginInfo } from "../volumes/csi/driver-registry.ts";
import { pluginApi, pluginApiVersion, registrationSocket } from "./plugin-api.ts";

export interface Plugin {
  readonly client: GrpcClient;
  /** Whether each device is healthy, by id. */
  readonly devices: ReadonlyMap<string, boolean>;
  readonly options: Value<typeof pluginApi.options.response>;
}

export interface PluginRegistryOptions {
  readonly directory: string;
  readonly logger: Logger;
  /** The devices of a resource have changed. */
  readonly changed: (resource: string) => void;
}

export const pluginTimeoutMs = 30_000;
const resourcesMax = 256;
const extendedResourceName =
  /^(?!requests\.)(?!(.*\.)?kubernetes\.io\/)[a-z\d][a-z\d.-]{0,252}\/[a-z\d]([\w.-]{0,61}[a-z\d])?$/i;

export class PluginRegistry {
  readonly #platform: Platform;
  /** The connected plugins, by resource name. */
  readonly plugins = new Map<string, Plugin>();
  readonly #options: PluginRegistryOptions;
  /** The newest registration of each resource. */
  readonly #clients = new Map<string, GrpcClient>();
  #server: GrpcServer | undefined;

  constructor(platform: Platform, options: PluginRegistryOptions) {
    this.#platform = platform;
    this.#options = options;
  }

  /** Plugins register again when their sockets vanish or the kubelet's is created. */
  async start(): Promise<void> {
    const { directory } = this.#options;
    await this.#platform.files.mkdir(directory, { recursive: true, mode: 0o750 });
    for (const entry of await this.#platform.files.readdir(directory, { withFileTypes: true })) {
      if (entry.isSocket()) await this.#platform.files.rm(join(directory, entry.name), { force: true });
    }
    const register = handle(pluginApi.register, (request) => this.#register(request));
    this.#server = await serveGrpc(join(directory, registrationSocket), [register]);
  }

  /** Listens again if the socket is gone. Any other socket there stays, because it may be another kubelet's. */
  async repair(): Promise<void> {
    const { files } = this.#platform;
    const socket = join(this.#options.directory, registrationSocket);
    if (this.#server === undefined || (await files.lstat(socket).catch(() => undefined))?.isSocket() === true) return;
    await this.#server.close();
    await files.rm(socket, { force: true });
    await this.start();
  }

  async close(): Promise<void> {
    const clients = [...this.#clients.values()];
    this.#clients.clear();
    for (const client of clients) client.close();
    await this.#server?.close();
  }

  /** Follows a plugin until the result is closed. It replaces an earlier one of its resource. */
  connect({ resourceName, socketPath, versions }: DevicePluginInfo): { close(): void } {
    if (!versions.includes(pluginApiVersion))
      throw invalid(`API version "${versions.join(", ")}" is not supported; use ${pluginApiVersion}`);
    if (!extendedResourceName.test(resourceName)) throw invalid(`"${resourceName}" is not an extended resource name`);
    if (!this.#clients.has(resourceName) && this.#clients.size >= resourcesMax) throw invalid("too many plugins");
    const client = socketClient(socketPath);
    this.#clients.get(resourceName)?.close();
    this.#clients.set(resourceName, client);
    void this.#follow(resourceName, client);
    return client;
  }

  #register({ version, endpoint, resourceName }: Value<typeof pluginApi.register.request>): object {
    if (!isFileName(endpoint)) throw invalid(`the endpoint "${endpoint}" must be a file name in the plugin directory`);
    this.connect({ resourceName, socketPath: join(this.#options.directory, endpoint), versions: [version] });
    return {};
  }

  async #follow(resource: string, client: GrpcClient): Promise<void> {
    const { logger, changed } = this.#options;
    const isCurrent = (): boolean => this.#clients.get(resource) === client;
    let failure: unknown = "it ended its list of devices";
    try {
      const options = await client.call(pluginApi.options, {}, { timeoutMs: pluginTimeoutMs });
      for await (const { devices } of client.stream(pluginApi.listAndWatch, {}, {})) {
        if (!isCurrent()) break;
        this.plugins.set(resource, {
          client,
          options,
          devices: new Map(devices.map(({ id, health }) => [id, health === "Healthy"])),
        });
        changed(resource);
      }
    } catch (error) {
      failure = error;
    }
    client.close();
    if (!isCurrent()) return;
    logger.warn({ resource, error: String(failure) }, "lost a device plugin");
    this.#clients.delete(resource);
    if (this.plugins.delete(resource)) changed(resource);
  }
}

function invalid(message: string): Error {
  return new GrpcError(grpcCodes.invalidArgument, message);
}
