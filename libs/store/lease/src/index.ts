export { LeaseError } from "./errors.ts";
export { pickLeaseId } from "./lease-id.ts";
export { Lessor } from "./lessor.ts";
export { decodeLeaseRow, encodeLeaseRow, leaseRowKey } from "./rows.ts";
