// The backups of volumes in the form of an API server's extension. A server that saves none loads only this file.
import { messageOf } from "@triarch/base";
import type { Platform } from "@triarch/platform";
import { backupKeys } from "../policy/records.ts";
import { volumeSourcesKey } from "../policy/volumes.ts";
import type { VolumeRequest, VolumeResponse, VolumeServer } from "./server.ts";
import type { VolumeOptions, VolumeService } from "./volume-service.ts";

export interface VolumeExtension {
  handle(request: VolumeRequest): Promise<VolumeResponse>;
  close(): Promise<void>;
}

/** How often the leader checks whether its pass over the repositories is due. */
const upkeepCheckMs = 60_000;

export function volumeExtension(platform: Platform, options: VolumeOptions): (server: VolumeServer) => VolumeExtension {
  return (server) => {
    const { store, logger } = server;
    let loaded: Promise<VolumeService> | undefined;
    const service = (): Promise<VolumeService> =>
      (loaded ??= import("./volume-service.ts").then((module) => new module.VolumeService(platform, server, options)));
    const keep = async (): Promise<void> => {
      if ((await store.status()).role !== "leader") return;
      // A cluster has repositories only if it has requested their key, or was restored with volumes.
      const signs = [backupKeys.volumeKey, volumeSourcesKey].map((key) => store.get(key, { serializable: true }));
      if ((await Promise.all(signs)).some(({ rows }) => rows.length > 0)) await (await service()).keep();
    };
    let keeping: Promise<void> | undefined;
    let lastFailure: string | undefined;
    const timer = platform.timers.poll(upkeepCheckMs, () => {
      keeping ??= keep()
        .catch((error: unknown) => {
          if (messageOf(error) !== lastFailure)
            logger.warn({ error: messageOf(error) }, "cannot maintain the volumes' backups");
          lastFailure = messageOf(error);
        })
        .finally(() => (keeping = undefined));
    });
    return {
      handle: async (request) => (await service()).handle(request),
      close: async () => {
        timer.cancel();
        (await loaded)?.close();
      },
    };
  };
}

/** Makes this process the gateway of the API server that has started it, and ends the process. */
export async function runVolumeGateway(platform: Platform): Promise<void> {
  await (await import("./gateway/serve.ts")).serveGateway(platform);
}
