// Connection tests that a server runs for `triarch doctor --cluster`. Only their success is reported.
import { once } from "node:events";
import type { IncomingMessage } from "node:http";
import { isListening } from "@triarch/host-files";
import { hostPort } from "@triarch/plans";
import type { Platform, WithPlatform } from "@triarch/platform";

export interface Probe {
  /** `download` fetches `downloadPath`, whose packets are as large as the path's MTU claims to allow. */
  readonly kind: "connect" | "download";
  readonly host: string;
  readonly port: number;
}

/** The response to POST /v1/probes, whose body is `{ probes }`. */
export interface ProbesResponse {
  /** In the order of the request. */
  readonly passed: readonly boolean[];
  readonly nowMs: number;
}

export const downloadPath = "/triarch-doctor";
export const downloadBytes = 64 * 1024;
const downloadTimeoutMs = 5_000;

export async function runProbes(probes: readonly Probe[], { platform }: WithPlatform): Promise<ProbesResponse> {
  const results = probes.map(({ kind, host, port }) =>
    kind === "connect"
      ? isListening(new URL(`https://${hostPort(host, port)}`), { platform })
      : canDownload(platform, host, port),
  );
  return { passed: await Promise.all(results), nowMs: platform.clock.nowMs() };
}

async function canDownload(platform: Platform, host: string, port: number): Promise<boolean> {
  const request = platform.network
    .request(`http://${hostPort(host, port)}${downloadPath}`, {
      agent: false,
      signal: platform.timers.timeout(downloadTimeoutMs),
    })
    .end();
  try {
    const [response] = (await once(request, "response")) as [IncomingMessage];
    request.on("error", () => undefined);
    let sizeBytes = 0;
    for await (const chunk of response) {
      sizeBytes += (chunk as Buffer).length;
      if (sizeBytes >= downloadBytes) return true;
    }
    return false;
  } catch {
    return false;
  } finally {
    request.destroy();
  }
}
