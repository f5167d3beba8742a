import type { Platform } from "@triarch/platform";
import type { ManifestParts } from "../manifests/manifest-controller.ts";
import { ingressFile, ManifestRecords } from "../manifests/manifest-records.ts";
import type { ServeApiOptions } from "./serve-options.ts";

const retryDelayMs = 10_000;

/**
 * Keeps the manifests directory and the built-in ingress applied until the signal aborts. It never rejects.
 * A server with neither withdraws the report of an earlier run, which would block new versions of its files.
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
      const records = new ManifestRecords(parts);
      const isGone = manifests?.ingress?.controller === "none" && !(await records.hasObjectsOf(ingressFile));
      const options = { ...manifests, ingress: isGone ? undefined : manifests?.ingress };
      if (options.directory !== undefined || options.ingress !== undefined) {
        const { ManifestController } = await import("../manifests/manifest-controller.ts");
        const members = async () => (await store.status()).members.map((member) => member.name);
        await new ManifestController(platform, options, { ...parts, server: name, members, logger }).run();
      }
      if (!signal.aborted) await records.deleteReport(name);
      return;
    } catch (error) {
      if (!signal.aborted)
        logger.warn({ error: String(error) }, "cannot update this server's manifests report; retrying");
    }
    await platform.timers.sleep(retryDelayMs, { signal }).catch(() => undefined);
  }
}
