// The API thread's part of the volumes' backups, assembled.
import type { Platform } from "@triarch/platform";
import type { Installation } from "../controller/backup-store.ts";
import { GatewayProcess } from "./gateway-process.ts";
import { VolumeRoutes, type VolumeParts } from "./routes.ts";
import type { VolumeRequest, VolumeResponse, VolumeServer } from "./server.ts";
import { SettingsReader } from "./settings.ts";
import { keepRepositories } from "./upkeep.ts";

export interface VolumeOptions {
  readonly installation: Installation | undefined;
  /** A program that calls `runVolumeGateway`. */
  readonly gatewayProgram: URL;
}

export class VolumeService {
  readonly #parts: VolumeParts;
  readonly #routes: VolumeRoutes;
  readonly #closing = new AbortController();

  constructor(platform: Platform, server: VolumeServer, { installation, gatewayProgram }: VolumeOptions) {
    const settings = new SettingsReader(platform, server.store, installation);
    this.#parts = { platform, server, settings, gateway: new GatewayProcess(platform, gatewayProgram) };
    this.#routes = new VolumeRoutes(this.#parts);
  }

  handle(request: VolumeRequest): Promise<VolumeResponse> {
    return this.#routes.handle(request);
  }

  keep(): Promise<void> {
    return keepRepositories(this.#parts, this.#closing.signal);
  }

  close(): void {
    this.#closing.abort();
    this.#parts.gateway.close();
  }
}
