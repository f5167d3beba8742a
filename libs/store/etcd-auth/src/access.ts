import type { ByteString } from "@triarch/base";
import { fromByteString } from "@triarch/base";
import type { DeleteRangeRequest, InternalRaftRequest, PutRequest, RequestOp, TxnRequest } from "@triarch/etcd-proto";
import { PermissionType } from "@triarch/etcd-proto";
import { keyRange } from "@triarch/mvcc";
import { hasRootRole, type AuthStore } from "./auth-store.ts";
import { AuthError } from "./errors.ts";

/** The user making a request, and the auth revision at which the user was resolved. */
export interface Identity {
  /** Empty for an anonymous caller. */
  readonly username: string;
  /** 0 for an anonymous caller. */
  readonly authRevision: number;
}

export const anonymous: Identity = { username: "", authRevision: 0 };
/** The identity of the store's own work and of in-process callers. Its auth revision is never stale. */
export const cluster: Identity = { username: "root", authRevision: Number.MAX_SAFE_INTEGER };

/** Returns the keys attached to a lease. */
export type KeysOfLease = (leaseId: bigint) => readonly ByteString[];

/**
 * Authorization checks. Everything is allowed while authentication is disabled. Each method returns normally or throws
 * AuthError "userEmpty" | "oldRevision" | "permissionDenied". Administrator checks never throw "oldRevision".
 * Source: etcd server/auth/store.go, server/etcdserver/apply/auth.go.
 */
export class Access {
  readonly #store: AuthStore;
  readonly #keysOfLease: KeysOfLease;

  constructor(store: AuthStore, keysOfLease: KeysOfLease) {
    this.#store = store;
    this.#keysOfLease = keysOfLease;
  }

  /** @param rangeEnd as in a range request */
  read(identity: Identity, key: Uint8Array, rangeEnd: Uint8Array): void {
    this.#keys(identity, PermissionType.read, key, rangeEnd);
  }

  write(identity: Identity, key: Uint8Array, rangeEnd: Uint8Array): void {
    this.#keys(identity, PermissionType.write, key, rangeEnd);
  }

  administer(identity: Identity): void {
    if (!this.#store.enabled) return;
    if (identity.username === "") throw new AuthError({ code: "userEmpty" });
    const user = this.#store.user(identity.username);
    if (user === undefined || !hasRootRole(user)) denied(identity);
  }

  /** Checks the compares and both branches, including nested transactions. */
  txn(identity: Identity, request: TxnRequest): void {
    if (!this.#store.enabled) return;
    for (const { key, rangeEnd } of request.compare) this.read(identity, key, rangeEnd);
    for (const operation of [...request.success, ...request.failure]) this.#operation(identity, operation);
  }

  /** Revoking a lease deletes its keys, so it requires write permission on all of them. */
  revokeLease(identity: Identity, leaseId: bigint): void {
    if (this.#store.enabled) this.#leaseKeys(identity, leaseId);
  }

  /** Administrators may read any user. Other users may read only themselves. */
  readUser(identity: Identity, name: string): void {
    if (this.#store.enabled && (identity.username === "" || identity.username !== name)) this.administer(identity);
  }

  /** Administrators may read any role. Other users may read only the roles granted to them. */
  readRole(identity: Identity, name: string): void {
    if (!this.#store.enabled) return;
    if (this.#store.user(identity.username)?.roles.includes(name) !== true) this.administer(identity);
  }

  /** Checks a logged request just before it is applied. */
  request(identity: Identity, request: InternalRaftRequest): void {
    if (!this.#store.enabled) return;
    if (request.put !== undefined) this.#put(identity, request.put);
    else if (request.txn !== undefined) this.txn(identity, request.txn);
    else if (request.deleteRange !== undefined) this.#deleteRange(identity, request.deleteRange);
    else if (request.range !== undefined) this.read(identity, request.range.key, request.range.rangeEnd);
    else if (request.leaseRevoke !== undefined) this.revokeLease(identity, request.leaseRevoke.id);
    else if (isAdministrative(request)) this.administer(identity);
  }

  #put(identity: Identity, { key, lease, prevKv }: PutRequest): void {
    this.write(identity, key, noEnd);
    // A user who may not revoke the lease may not attach keys to it either, as the user could never take them back.
    if (lease !== 0n) this.#leaseKeys(identity, lease);
    if (prevKv) this.read(identity, key, noEnd);
  }

  #deleteRange(identity: Identity, { key, rangeEnd, prevKv }: DeleteRangeRequest): void {
    this.write(identity, key, rangeEnd);
    if (prevKv) this.read(identity, key, rangeEnd);
  }

  #operation(identity: Identity, { requestRange, requestPut, requestDeleteRange, requestTxn }: RequestOp): void {
    if (requestRange !== undefined) this.read(identity, requestRange.key, requestRange.rangeEnd);
    if (requestPut !== undefined) this.#put(identity, requestPut);
    if (requestDeleteRange !== undefined) this.#deleteRange(identity, requestDeleteRange);
    if (requestTxn !== undefined) this.txn(identity, requestTxn);
  }

  #leaseKeys(identity: Identity, leaseId: bigint): void {
    const user = this.#store.user(identity.username);
    if (user !== undefined && hasRootRole(user)) return;
    for (const key of this.#keysOfLease(leaseId)) this.write(identity, fromByteString(key), noEnd);
  }

  #keys(identity: Identity, permission: number, key: Uint8Array, rangeEnd: Uint8Array): void {
    if (!this.#store.enabled) return;
    if (identity.authRevision === 0) throw new AuthError({ code: "userEmpty" });
    const { revision } = this.#store;
    if (identity.authRevision < revision)
      throw new AuthError({ code: "oldRevision", given: identity.authRevision, current: revision });
    const user = this.#store.user(identity.username);
    if (user === undefined) denied(identity);
    if (hasRootRole(user)) return;
    const { read, write } = this.#store.permissionsOf(user);
    const granted = (permission === PermissionType.read ? read : write).hasRange(keyRange(key, rangeEnd));
    if (!granted) denied(identity);
  }
}

const noEnd = new Uint8Array(0);

function denied(identity: Identity): never {
  throw new AuthError({ code: "permissionDenied", user: identity.username });
}

/** Changes to users and roles, and cluster-wide operations. Authenticating needs no permission. */
function isAdministrative(request: InternalRaftRequest): boolean {
  return administrative.some((name) => request[name] !== undefined);
}

const administrative = [
  "compaction",
  "alarm",
  "authEnable",
  "authDisable",
  "authUserAdd",
  "authUserDelete",
  "authUserChangePassword",
  "authUserGrantRole",
  "authUserRevokeRole",
  "authRoleAdd",
  "authRoleDelete",
  "authRoleGrantPermission",
  "authRoleRevokePermission",
  "leaseCheckpoint",
  "clusterMemberAttrSet",
  "clusterVersionSet",
  "downgradeInfoSet",
] as const;
