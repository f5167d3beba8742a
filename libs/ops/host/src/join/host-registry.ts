// The host records, the joins in flight and the Nodes, as the join service reads and writes them.
import { hash } from "node:crypto";
import type { Node, Secret } from "@triarch/apimachinery";
import {
  clusterControllers,
  decodeHostRecord,
  encodeHostRecord,
  hostRecordName,
  hostRecordType,
  type HostRecord,
} from "@triarch/auth";
import { callApi, objectPath, type ApiRequest, type Topology } from "@triarch/data-dir";
import type { HostIdentity } from "./host-identity.ts";

const secretsPath = "/api/v1/namespaces/kube-system/secrets";
const roleLabel = "triarch.dev/role";
const joinsName = "triarch-joins";
/** Keeps a page of records below the size that `requestJson` reads. */
const recordsPerPage = 200;

/** `resourceVersion` makes a write conditional. It is absent for a new object. */
export type Versioned<T> = T & { readonly resourceVersion?: string | undefined };

/** A join that has reserved its names and has not written its record yet. */
export interface JoinInFlight extends HostIdentity {
  readonly secretHash: string;
  readonly sinceMs: number;
}

/** A request to the Kubernetes API. @returns undefined if the object does not exist @throws HttpFailure */
export type ApiCall = <T>(path: string, request?: ApiRequest) => Promise<T | undefined>;

/** The secret is 256 random bits, so a fast hash is enough. */
export function hashSecret(secret: string): string {
  return hash("sha256", secret);
}

/** The Secret that holds a record. */
export function recordSecret({ resourceVersion, ...record }: Versioned<HostRecord>): Secret {
  const labels = { [hostRecordType]: addressLabel(record.address), [roleLabel]: record.role };
  const metadata = { namespace: "kube-system", name: hostRecordName(record.name), labels };
  return {
    apiVersion: "v1",
    kind: "Secret",
    type: hostRecordType,
    metadata: resourceVersion === undefined ? metadata : { ...metadata, resourceVersion },
    data: encodeHostRecord(record),
  };
}

export function recordOf({ data, metadata }: Secret): Versioned<HostRecord> | undefined {
  const record = decodeHostRecord(data?.["host"]);
  return record && { ...record, resourceVersion: metadata?.resourceVersion };
}

/** All reads are linearizable. A conditional write throws HttpFailure 409 if another writer was first. */
export class HostRegistry {
  readonly #call: ApiCall;

  constructor(call: ApiCall) {
    this.#call = call;
  }

  /** Uses this server's own API server. */
  static of(topology: Topology): HostRegistry {
    const restricted = { ...topology, apiUser: clusterControllers.membership };
    return new HostRegistry((path, request) => callApi(restricted, path, request));
  }

  secret(name: string): Promise<Secret | undefined> {
    return this.#call<Secret>(objectPath(secretsPath, name));
  }

  async get(name: string): Promise<Versioned<HostRecord> | undefined> {
    const secret = await this.secret(hostRecordName(name));
    return secret && recordOf(secret);
  }

  /** All records, or those with this address. */
  list(address?: string): Promise<readonly Versioned<HostRecord>[]> {
    return this.#select(address === undefined ? hostRecordType : `${hostRecordType}=${addressLabel(address)}`);
  }

  /** The records of servers that may not be voters yet. */
  async joiningServers(): Promise<readonly Versioned<HostRecord>[]> {
    return (await this.#select(`${roleLabel}=server`)).filter(({ joiningSinceMs }) => joiningSinceMs !== undefined);
  }

  async #select(labelSelector: string): Promise<readonly Versioned<HostRecord>[]> {
    const records: Versioned<HostRecord>[] = [];
    let next = "";
    do {
      const query = new URLSearchParams({ labelSelector, limit: String(recordsPerPage), continue: next }).toString();
      const page = await this.#call<{ items: Secret[]; metadata?: { continue?: string } }>(`${secretsPath}?${query}`);
      records.push(...(page?.items ?? []).flatMap((secret) => recordOf(secret) ?? []));
      next = page?.metadata?.continue ?? "";
    } while (next !== "");
    return records;
  }

  put(record: Versioned<HostRecord>): Promise<void> {
    return this.#write(recordSecret(record));
  }

  async delete({ name, resourceVersion }: Versioned<HostRecord>): Promise<void> {
    const body = { preconditions: { resourceVersion } };
    await this.#call(objectPath(secretsPath, hostRecordName(name)), { method: "DELETE", body });
  }

  async joins(): Promise<Versioned<{ readonly joins: readonly JoinInFlight[] }>> {
    const secret = await this.secret(joinsName);
    const encoded = secret?.data?.["joins"];
    const stored = JSON.parse(encoded === undefined ? "{}" : atob(encoded)) as { joins?: JoinInFlight[] };
    return { joins: stored.joins ?? [], resourceVersion: secret?.metadata?.resourceVersion };
  }

  putJoins({ joins, resourceVersion }: Versioned<{ readonly joins: readonly JoinInFlight[] }>): Promise<void> {
    return this.#write({
      apiVersion: "v1",
      kind: "Secret",
      type: "triarch.dev/joins",
      metadata: resourceVersion === undefined ? { name: joinsName } : { name: joinsName, resourceVersion },
      data: { joins: btoa(JSON.stringify({ formatVersion: 1, joins })) },
    });
  }

  node(name: string): Promise<Node | undefined> {
    return this.#call<Node>(objectPath("/api/v1/nodes", name));
  }

  /** Deletes the Node unless it has changed since it was read. */
  async deleteNode({ metadata }: Node): Promise<void> {
    const body = { preconditions: { resourceVersion: metadata?.resourceVersion } };
    await this.#call(`/api/v1/nodes/${metadata?.name}`, { method: "DELETE", body });
  }

  async #write(body: Secret): Promise<void> {
    const { name, resourceVersion } = body.metadata ?? {};
    const written = await (resourceVersion === undefined
      ? this.#call(secretsPath, { body })
      : this.#call(objectPath(secretsPath, name ?? ""), { method: "PUT", body }));
    if (written === undefined) throw new Error(`cannot write Secret kube-system/${name}: not found`);
  }
}

/** Label values cannot contain the colons of an IPv6 address. */
function addressLabel(address: string): string {
  return `ip-${address.replaceAll(":", "x")}`;
}
