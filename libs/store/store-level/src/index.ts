export { LevelStoreError } from "./errors.ts";
export { bulkBatchBytes, LevelStore, metaKeys, openLevelStore } from "./level-store.ts";
export type { AppliedPosition, BucketRow, LevelSnapshot } from "./level-store.ts";
export { buckets } from "./rows.ts";
export type { Bucket } from "./rows.ts";
export { lockLevelDirectory } from "./lock.ts";
export { truncateAtLogHole } from "./log-check.ts";
