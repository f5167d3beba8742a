export { Access, anonymous, cluster } from "./access.ts";
export type { Identity, KeysOfLease } from "./access.ts";
export { AuthStore, hasNoPassword } from "./auth-store.ts";
export { AuthError } from "./errors.ts";
export { shownPermissions } from "./permissions.ts";
export { decodeAuthRows } from "./rows.ts";
export type { AuthBucket, AuthRow } from "./rows.ts";
