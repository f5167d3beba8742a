// How `kube-apiserver` gets the data directory from `etcd`. The store runs in the API server's process, and `etcd` only
// owns the directory. A lease is one HTTP response: its header names the directory, and its body revokes it.
import { get, type IncomingMessage } from "node:http";
import { messageOf } from "@triarch/base";

export const leasePath = "/triarch/data-dir";
export const leaseHeader = "triarch-data-dir";
export const leaseTakenCode = 409;
const responseTimeoutMs = 10_000;

export interface StoreLease {
  readonly dataDir: string;
  /** Resolves when `etcd` stops. It then waits for this process to exit. */
  readonly revoked: Promise<void>;
}

/** @throws Error if the URL is not that of triarch's `etcd` */
export async function leaseStore(etcdUrl: string): Promise<StoreLease> {
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    const request = get(new URL(leasePath, etcdUrl), { timeout: responseTimeoutMs }, resolve).on("error", reject);
    request
      .once("timeout", () => request.destroy(new Error("no response")))
      .once("response", () => request.setTimeout(0));
  }).catch((error: unknown) => {
    throw new Error(`--etcd-servers: cannot reach ${etcdUrl}: ${messageOf(error)}`, { cause: error });
  });
  if (response.statusCode === leaseTakenCode)
    throw new Error(`--etcd-servers: ${etcdUrl} is in use by another API server; stop that one first`);
  const dataDir = response.headers[leaseHeader];
  if (typeof dataDir !== "string")
    throw new Error(`--etcd-servers: ${etcdUrl} is not the etcd from \`triarch envtest\`; unset TEST_ASSET_ETCD`);
  return {
    dataDir: decodeURIComponent(dataDir),
    revoked: new Promise((resolve) => response.once("data", () => resolve()).on("error", () => resolve())),
  };
}
