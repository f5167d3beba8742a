// Makes the removal of a host final: its certificates stop working once its Node is deleted.
import { failure, type JsonObject, objectAt, StatusError, textAt } from "@triarch/apimachinery";
import { type ResourceStore, StorageError } from "@triarch/api-storage";
import {
  type Authenticator,
  type CertificateHost,
  decodeHostRecord,
  hostOfCertificate,
  type HostRecord,
  hostRecordName,
  isCertificateRevoked,
} from "@triarch/auth";
import { boundResource } from "./bound-objects.ts";

export const hostRecordKey = (host: string) => ({ namespace: "kube-system", name: hostRecordName(host) });

export function hostRecordOf(secret: JsonObject | undefined): HostRecord | undefined {
  return secret && decodeHostRecord(textAt(objectAt(secret, "data"), "host"));
}

/** A linearizable read. @param onUnreadable for a record whose encryption key is missing, or whose KMS plugin is down */
export async function readHostRecord(
  store: ResourceStore,
  host: string,
  onUnreadable?: (error: StorageError) => Promise<void>,
): Promise<HostRecord | undefined> {
  try {
    return hostRecordOf((await store.get(boundResource("Secret"), hostRecordKey(host))).object());
  } catch (error) {
    if (error instanceof StorageError && error.failure.code === "corrupt") await onUnreadable?.(error);
    if (error instanceof StorageError && ["notFound", "corrupt"].includes(error.failure.code)) return undefined;
    throw error;
  }
}

/** The caches accept a certificate without waiting. Only a linearizable read rejects one, because they may lag. */
export function rejectingRemovedHosts(authenticator: Authenticator, store: ResourceStore): Authenticator {
  const [secrets, nodes] = [boundResource("Secret"), boundResource("Node")];
  const uidOf = (node: JsonObject | undefined): string | undefined => node && textAt(objectAt(node, "metadata"), "uid");

  function isValidInCache(host: CertificateHost): boolean {
    if (!store.isLoaded(secrets) || !store.isLoaded(nodes)) return false;
    try {
      const record = hostRecordOf(store.peek(secrets, hostRecordKey(host.name))?.object());
      if (record === undefined && host.unit === undefined) return true;
      const nodeUid = uidOf(store.peek(nodes, { namespace: "", name: host.name })?.object());
      return !isCertificateRevoked(host, record, nodeUid);
    } catch (error) {
      if (error instanceof StorageError) return false;
      throw error;
    }
  }

  async function requireValid(host: CertificateHost): Promise<void> {
    const readNode = () =>
      store.get(nodes, { namespace: "", name: host.name }).catch((error: unknown) => {
        if (!(error instanceof StorageError) || error.failure.code !== "notFound") throw error;
      });
    // An unreadable record must neither cut a node off nor let a removed one return, so its Node decides.
    let isUnreadable = false;
    const record = await readHostRecord(store, host.name, async (error) => {
      if ((await readNode()) === undefined) throw error;
      isUnreadable = true;
    });
    if (isUnreadable || !isCertificateRevoked(host, record, uidOf((await readNode())?.object()))) return;
    const message = record === undefined ? unregisteredMessage(host.name) : removedMessage(host.name);
    throw new StatusError(failure(401, "Unauthorized", message));
  }

  return {
    ...authenticator,
    authenticate: (credentials) => {
      const { certificate } = credentials;
      const host = typeof certificate === "object" ? hostOfCertificate(certificate) : undefined;
      if (host === undefined || isValidInCache(host)) return authenticator.authenticate(credentials);
      return requireValid(host).then(() => authenticator.authenticate(credentials));
    },
  };
}

export function removedMessage(host: string): string {
  return `host ${host} was removed from the cluster; start it with --join and a new --token to add it again`;
}

function unregisteredMessage(host: string): string {
  return `host ${host} was removed from the cluster, or joined after the point that was restored; delete its Node if it has one, and start it with --join and a new --token to add it again`;
}
