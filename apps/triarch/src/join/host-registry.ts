// One Secret per joined host records its role, its address and the hash of its host secret. Creating the Secret reserves
// the name atomically. Deleting the host's Node (and member) frees the name and ends certificate renewal.
import { hash } from "node:crypto";
import type { Secret } from "@triarch/apimachinery";
import type { Topology } from "../cluster/topology.ts";
import type { HostRole } from "../host/host-spec.ts";
import { callApi } from "../supervisor/api-calls.ts";

export const secretsPath = "/api/v1/namespaces/kube-system/secrets";
const recordType = "triarch.dev/host";

export interface HostRecord {
  readonly name: string;
  readonly role: HostRole;
  readonly address: string;
  readonly secretHash: string;
  /** When the join began; absent once it has finished. */
  readonly joiningSinceMs?: number | undefined;
  /** Makes a write conditional; absent for a new record. */
  readonly resourceVersion?: string | undefined;
}

/** The secret is 256 random bits, so a fast hash is enough. */
export function hashSecret(secret: string): string {
  return hash("sha256", secret);
}

/** The name of a host's Secret in kube-system. */
export function recordName(host: string): string {
  return `triarch-host-${host}`;
}

/** Host records and Nodes, through this server's own API server. */
export class HostRegistry {
  readonly #topology: Topology;

  constructor(topology: Topology) {
    this.#topology = topology;
  }

  secret(name: string): Promise<Secret | undefined> {
    return callApi<Secret>(this.#topology, `${secretsPath}/${name}`);
  }

  async get(name: string): Promise<HostRecord | undefined> {
    const secret = await this.secret(recordName(name));
    return secret && decode(secret);
  }

  async withAddress(address: string): Promise<readonly HostRecord[]> {
    const query = new URLSearchParams({ labelSelector: `${recordType}=${addressLabel(address)}` }).toString();
    return (await callApi<{ items: Secret[] }>(this.#topology, `${secretsPath}?${query}`))?.items.map(decode) ?? [];
  }

  /** @throws HttpFailure 409 if another writer was first */
  async put({ resourceVersion, ...record }: HostRecord): Promise<void> {
    const name = recordName(record.name);
    const metadata = { name, resourceVersion, labels: { [recordType]: addressLabel(record.address) } };
    const body = {
      apiVersion: "v1",
      kind: "Secret",
      type: recordType,
      metadata,
      data: { host: btoa(JSON.stringify(record)) },
    };
    const written = await (resourceVersion === undefined
      ? callApi(this.#topology, secretsPath, { body })
      : callApi(this.#topology, `${secretsPath}/${name}`, { method: "PUT", body }));
    if (written === undefined) throw new Error(`cannot write Secret kube-system/${name}: not found`);
  }

  async hasNode(name: string): Promise<boolean> {
    return (await callApi(this.#topology, `/api/v1/nodes/${name}`)) !== undefined;
  }

  /** Deletes the host's Node and record. */
  async remove(name: string): Promise<void> {
    for (const path of [`/api/v1/nodes/${name}`, `${secretsPath}/${recordName(name)}`])
      await callApi(this.#topology, path, { method: "DELETE" });
  }
}

/** Label values cannot contain the colons of an IPv6 address. */
function addressLabel(address: string): string {
  return `ip-${address.replaceAll(":", "x")}`;
}

function decode({ data, metadata }: Secret): HostRecord {
  return { ...(JSON.parse(atob(data?.["host"] ?? "")) as HostRecord), resourceVersion: metadata?.resourceVersion };
}
