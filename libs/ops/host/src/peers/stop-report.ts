// A host that has stopped its pods for good says so, which releases its holder record (ADR 23). It may have been removed
// and have no valid certificate, so it proves who it is with the secret of that record.
import { join } from "node:path";
import { ifExists, serverClient } from "@triarch/access/internal";
import { clusterControllers, holderIdOf } from "@triarch/auth/internal";
import { resourceRefs } from "@triarch/client/internal";
import { holderKeyFile, holderLeaseKey } from "@triarch/failover";
import type { Topology } from "@triarch/host-files/internal";
import { readOptionalFile } from "@triarch/pki/internal";
import type { Platform } from "@triarch/platform";
import { HttpFailure } from "@triarch/supervisor/internal";
import { callServer } from "../join/join-client.ts";

const timeoutMs = 3_000;

/**
 * Only for a host whose kubelet does not run, and that has no pod left.
 * @throws AggregateError if no server has taken the report
 */
export async function reportStop(platform: Platform, { paths, urls, workers }: Topology): Promise<void> {
  for (const { name: node, dataDir } of workers) {
    const file = join(dataDir, holderKeyFile);
    const secret = (await readOptionalFile(file, { platform }))?.trim();
    if (secret === undefined) continue;
    const caPem = await platform.files.readFile(join(paths.pki, "ca.crt"), "utf8");
    const request = { platform, body: { node, secret }, timeoutMs };
    await Promise.any(urls.api.map((apiUrl) => callServer({ apiUrl, caPem }, "stopped", request)));
    // A later kubelet makes another, so neither a repeated report nor an image of this disk releases its pods.
    await platform.files.rm(file, { force: true });
  }
}

/** Serves POST /v1/stopped. The response does not say whether there was a record. */
export async function receiveStopReport(platform: Platform, topology: Topology, body: unknown): Promise<object> {
  const { node, secret } = Object(body) as Record<string, unknown>;
  if (typeof node !== "string" || typeof secret !== "string")
    throw new HttpFailure(400, "node and secret are required");
  const kube = serverClient(platform, topology, { user: clusterControllers.membership, timeoutMs });
  await ifExists(kube.delete(resourceRefs.leases, holderLeaseKey(holderIdOf({ node, secret })))).catch(() => {
    throw new HttpFailure(503, "the API does not respond");
  });
  return {};
}
