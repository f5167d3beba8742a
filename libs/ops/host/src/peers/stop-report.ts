// A host that has stopped its pods says so, which releases its holder record (ADR 23). It may have been removed
// and have no valid certificate, so it proves who it is with the secret of that record.
import { join } from "node:path";
import { ifExists, serverClient } from "@triarch/cluster-api";
import { clusterControllers, holderIdOf } from "@triarch/auth";
import { resourceRefs } from "@triarch/client";
import { holderKeyFile, holderLeaseKey } from "@triarch/failover";
import type { Topology } from "@triarch/host-files";
import { signalPodProcesses } from "@triarch/machine";
import { readOptionalFile } from "@triarch/pki";
import type { Platform, WithPlatform } from "@triarch/platform";
import { HttpFailure } from "@triarch/supervisor";
import { callServer } from "../join/join-client.ts";

const timeoutMs = 3_000;

/**
 * Only for a host whose kubelet does not run, and that has no pod left.
 * @throws AggregateError if no server has taken the report
 */
export async function reportStop(platform: Platform, { paths, urls, workers }: Topology): Promise<void> {
  for (const { name: node, dataDir } of workers) {
    const secret = (await readOptionalFile(join(dataDir, holderKeyFile), { platform }))?.trim();
    if (secret === undefined) continue;
    const caPem = await platform.files.readFile(join(paths.pki, "ca.crt"), "utf8");
    const request = { platform, body: { node, secret }, timeoutMs };
    await Promise.any(urls.api.map((apiUrl) => callServer({ apiUrl, caPem }, "stopped", request)));
  }
}

/** For `triarch down`, which cannot end a process that waits for a disk. */
export async function reportRemovedPods(topology: Topology, { platform }: WithPlatform): Promise<void> {
  const uidsIn = (dataDir: string) => platform.files.readdir(join(dataDir, "pods")).catch(() => []);
  const uids = (await Promise.all(topology.workers.map(({ dataDir }) => uidsIn(dataDir)))).flat();
  // Without the report, `triarch status` says what is awaited.
  if (signalPodProcesses(platform, uids, 0) === 0) await reportStop(platform, topology).catch(() => undefined);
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
