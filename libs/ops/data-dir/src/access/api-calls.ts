// The few Kubernetes API requests that a supervisor makes.
import { Agent } from "node:https";
import { setTimeout as delay } from "node:timers/promises";
import type { Lease } from "@triarch/apimachinery";
import { OperationError } from "@triarch/operation";
import { HttpFailure, requestJson, type LeaseCandidate } from "@triarch/supervisor";
import { readTls } from "../credentials/client-tls.ts";
import type { Topology } from "../topology/topology.ts";

const releaseAttemptsMax = 8;
/**
 * Reads share connections, which the agent separates by server and credentials. A write gets a new one, so that it never
 * meets a connection that the server is just closing.
 */
const readAgent = new Agent({ keepAlive: true, maxFreeSockets: 2, timeout: 10_000 });

export interface ApiRequest {
  readonly method?: "PUT" | "PATCH" | "DELETE";
  readonly contentType?: string;
  readonly body?: object;
  readonly timeoutMs?: number;
  /** The client certificate. Default: admin. */
  readonly identity?: string;
  /** Selects the server; 0 is this machine's own. */
  readonly attempt?: number;
}

/** @throws OperationError "rejected" unless the name is one segment of a path */
export function objectPath(collection: string, name: string): string {
  if (/^[a-z0-9][\w.:-]*$/i.test(name)) return `${collection}/${name}`;
  throw new OperationError("rejected", `${JSON.stringify(name.slice(0, 100))} is not the name of an object`);
}

/** @returns undefined if the object does not exist */
export async function callApi<T>(
  { paths, urls, apiUser }: Topology,
  path: string,
  request: ApiRequest = {},
): Promise<T | undefined> {
  const { identity = "admin", attempt = 0, ...options } = request;
  const { caPem: ca, certificatePem: cert, keyPem: key } = await readTls(paths, identity);
  const url = `${urls.api[attempt % urls.api.length]}${path}`;
  const headers = apiUser === undefined ? {} : { "impersonate-user": apiUser };
  const send = (agent: Agent | false): Promise<T> => requestJson<T>(url, { ...options, headers, ca, cert, key, agent });
  const isRead = options.method === undefined && options.body === undefined;
  try {
    if (!isRead) return await send(false);
    return await send(readAgent).catch((error: unknown) => {
      if (isClosedConnection(error)) return send(false);
      throw error;
    });
  } catch (error) {
    if (error instanceof HttpFailure && error.statusCode === 404) return undefined;
    throw error;
  }
}

function isClosedConnection(error: unknown): boolean {
  return error instanceof Error && "code" in error && (error.code === "ECONNRESET" || error.code === "EPIPE");
}

/** Whether a master passes its readiness check. */
export function isApiReady(topology: Topology, master: string): Promise<boolean> {
  const attempt = topology.masters.findIndex(({ name }) => name === master);
  return callApi(topology, "/readyz", { attempt, timeoutMs: 2_000 }).then(
    () => true,
    () => false,
  );
}

/**
 * Clears the Lease if an exited process holds it. The identity is unique to that run of the process and the update is
 * conditional on the resourceVersion, so a live holder's Lease is never cleared.
 *
 * @returns false if the process was not the holder
 */
export async function releaseLease(
  topology: Topology,
  { name, identity }: LeaseCandidate,
  signal: AbortSignal,
): Promise<boolean> {
  const path = `/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/${name}`;
  for (let attempt = 0; ; attempt += 1) {
    try {
      const request = { attempt, timeoutMs: 500 * (attempt + 1) };
      const lease = await callApi<Lease>(topology, path, request);
      if (lease?.spec?.holderIdentity?.startsWith(`${identity}_`) !== true) return false;
      const body = { ...lease, spec: { ...lease.spec, holderIdentity: "", leaseDurationSeconds: 1 } };
      await callApi(topology, path, { ...request, method: "PUT", body });
      return true;
    } catch (error) {
      if (attempt + 1 >= releaseAttemptsMax) throw error;
      await delay(50 * attempt, undefined, { signal });
    }
  }
}
