import type { Platform } from "@triarch/platform";
import type { ManifestParts } from "../manifests/manifest-controller.ts";
import { ManifestRecords } from "../manifests/manifest-records.ts";
import type { ServeApiOptions } from "./serve-options.ts";

const retryDelayMs = 10_000;

/**
 * Keeps the manifests directory applied until the signal aborts. It never rejects.
 * A server without one withdraws the report of an earlier run, which would block new versions of its files.
 */
export async function runManifests(
  platform: Platform,
  { manifests, store, logger, name }: ServeApiOptions,
  parts: Omit<ManifestParts, "server" | "members" | "logger">,
): Promise<void> {
  const { signal } = parts;
  if (name === undefined) return;
  while (!signal.aborted) {
    try {
      if (manifests === undefined) return await new ManifestRecords(parts).deleteReport(name);
      const { ManifestController } = await import("../manifests/manifest-controller.ts");
      const members = async () => (await store.status()).members.map((member) => member.name);
      return await new ManifestController(platform, manifests, { ...parts, server: name, members, logger }).run();
    } catch (error) {
      if (!signal.aborted)
        logger.warn({ error: String(error) }, "cannot update this server's manifests report; retrying");
    }
    await platform.timers.sleep(retryDelayMs, { signal }).catch(() => undefined);
  }
}
