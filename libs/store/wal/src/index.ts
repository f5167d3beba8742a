export { createWal, openWal, walExists } from "./open.ts";
export type { Wal } from "./wal.ts";
export { nodeWalDisk } from "./node-disk.ts";
export type { WalDisk, WalFile } from "./disk.ts";
export { verifyWal, walRecords } from "./inspect.ts";
export type { WalRecord } from "./inspect.ts";
export { WalError } from "./errors.ts";
export type * from "./types.ts";
