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
import { ApiError, resourceRefs, type KubeClient } from "@triarch/client";
import type { Topology } from "@triarch/host-files";
import type { Platform } from "@triarch/platform";
import { HttpFailure } from "@triarch/supervisor";
import { ifExists, objectKey } from "../api/objects.ts";
import { listObjects } from "../api/list-objects.ts";
import { serverClient } from "../api/server-client.ts";
import type { HostIdentity } from "./host-identity.ts";

const { nodes, secrets } = resourceRefs;
const namespace = "kube-system";
const roleLabel = "triarch.dev/role";
const joinsName = "triarch-joins";

/** `resourceVersion` makes a write conditional. It is absent for a new object. */
export type Versioned<T> = T & { readonly resourceVersion?: string | undefined };

/** A join that has reserved its names and has not written its record yet. */
export interface JoinInFlight extends HostIdentity {
  readonly secretHash: string;
  readonly sinceMs: number;
}

/** The secret is 256 random bits, so a fast hash is enough. */
export function hashSecret(secret: string): string {
  return hash("sha256", secret);
}

/** The Secret that holds a record. */
export function recordSecret({ resourceVersion, ...record }: Versioned<HostRecord>): Secret {
  const labels = { [hostRecordType]: addressLabel(record.address), [roleLabel]: record.role };
  const metadata = { namespace, name: hostRecordName(record.name), labels };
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
  readonly #kube: KubeClient;

  constructor(kube: KubeClient) {
    this.#kube = kube;
  }

  /** Uses this server's own API server. */
  static of(platform: Platform, topology: Topology): HostRegistry {
    return new HostRegistry(serverClient(platform, topology, { user: clusterControllers.membership }));
  }

  secret(name: string): Promise<Secret | undefined> {
    return forHost(ifExists(this.#kube.get<Secret>(secrets, objectKey(name, namespace))));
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
    const selected = await forHost(listObjects<Secret>(this.#kube, secrets, { namespace, labelSelector }));
    return selected.flatMap((secret) => recordOf(secret) ?? []);
  }

  put(record: Versioned<HostRecord>): Promise<void> {
    return this.#write(recordSecret(record));
  }

  async delete({ name, resourceVersion }: Versioned<HostRecord>): Promise<void> {
    const key = objectKey(hostRecordName(name), namespace);
    await forHost(ifExists(this.#kube.delete(secrets, key, unchangedSince(resourceVersion))));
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
      metadata: { namespace, name: joinsName, ...(resourceVersion !== undefined && { resourceVersion }) },
      data: { joins: btoa(JSON.stringify({ formatVersion: 1, joins })) },
    });
  }

  node(name: string): Promise<Node | undefined> {
    return forHost(ifExists(this.#kube.get<Node>(nodes, objectKey(name))));
  }

  /** Deletes the Node unless it has changed since it was read. */
  async deleteNode({ metadata }: Node): Promise<void> {
    const key = objectKey(metadata?.name ?? "");
    await forHost(ifExists(this.#kube.delete(nodes, key, unchangedSince(metadata?.resourceVersion))));
  }

  async #write(secret: Secret): Promise<void> {
    const isNew = secret.metadata?.resourceVersion === undefined;
    await forHost(isNew ? this.#kube.create(secrets, secret) : this.#kube.update(secrets, secret));
  }
}

function unchangedSince(resourceVersion: string | undefined): Parameters<KubeClient["delete"]>[2] {
  return resourceVersion === undefined ? {} : { preconditions: { resourceVersion } };
}

/** A joining host gets the API's status code, and repeats a request after a 503. A record that has just gone is such a case. */
async function forHost<T>(request: Promise<T>): Promise<T> {
  try {
    return await request;
  } catch (error) {
    throw error instanceof ApiError ? new HttpFailure(error.code === 404 ? 503 : error.code, error.message) : error;
  }
}

/** Label values cannot contain the colons of an IPv6 address. */
function addressLabel(address: string): string {
  return `ip-${address.replaceAll(":", "x")}`;
}
