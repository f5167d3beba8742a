export { BboltError } from "./format.ts";
export type { Row } from "./format.ts";
export { hasTrailer, openBbolt, verifyTrailer } from "./reader.ts";
export type { BboltReader, ByteSource } from "./reader.ts";
export { snapshotStatus } from "./status.ts";
export { planSnapshot } from "./writer.ts";
export type { BucketSource, RowBatch } from "./writer.ts";
