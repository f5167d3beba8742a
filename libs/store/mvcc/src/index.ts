export { MemoryBackend } from "./backend.ts";
export type { Pause, Row, RowBackend } from "./backend.ts";
export { BulkIndex } from "./bulk-index.ts";
export type { EncodedRange } from "./encoded-range.ts";
export type { RangeOptions } from "./range.ts";
export { MvccError, RestoreError } from "./errors.ts";
export type { MvccFailure } from "./errors.ts";
export { keyRange } from "./key-range.ts";
export { decodeRevisionKey, encodeRevisionKey } from "./revision.ts";
export type { IndexedRows, SavedIndex } from "./saved-index.ts";
export { slicedMap } from "./sliced.ts";
export { MvccStore, openMvccStore } from "./store.ts";
export type { Applied, MvccOptions, WriteSteps } from "./store.ts";
export {
  isReadOnlyTxn,
  isSerializableTxn,
  txnOperationsMax,
  validateDeleteRange,
  validatePut,
  validateRange,
  validateTxn,
} from "./validate.ts";
export type { WatchLimits } from "./watch-hub.ts";
export type { Watch, WatchRequest, WatchSink } from "./watcher.ts";
export type { LeaseAttachments } from "./write-txn.ts";
