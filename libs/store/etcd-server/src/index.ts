export { StoreError } from "./store-client.ts";
export type {
  SpaceReserve,
  StoreClient,
  StoreEvent,
  StoreFailure,
  StoreKeyValue,
  StoreMember,
  StoreRange,
  StoreRangeOptions,
  StoreStatus,
  StoreWatch,
  StoreWatchHandlers,
  WriteGuard,
  WriteOutcome,
} from "./store-client.ts";
export { memoryStore } from "./memory/memory-store.ts";
export type { MemoryStore, MemoryStoreOptions } from "./memory/memory-store.ts";
export type { AuthApi } from "./auth/auth-requests.ts";
export type { Credentials } from "./auth/caller.ts";
export { parseAuthToken } from "./auth/auth-token.ts";
export type { JwtAlgorithm, JwtOptions, TokenOptions } from "./auth/tokens.ts";
export { EtcdServerError, etcdText } from "./server/errors.ts";
export type { EtcdServerFailure } from "./server/errors.ts";
export type {
  EtcdServer,
  ServerWatch,
  ServerWatchRequest,
  ServerWatchSink,
  SnapshotFile,
} from "./server/etcd-server.ts";
export { connectStore, pendingRequestsMax } from "./bridge/connect-store.ts";
export { serveStore, untakenBytesMax } from "./bridge/serve-store.ts";
export type { ServedStore } from "./bridge/serve-store.ts";
export { memberDataDir } from "./server/data-dir.ts";
export type { MemberDataDir } from "./server/data-dir.ts";
export { startStoreMember } from "./start-store.ts";
export type { MemberOptions, RunningStore } from "./start-store.ts";
export type { MemberAccess, RunningExtension, StartExtension } from "./extension/extension.ts";
export type { InitialMember } from "./members/membership.ts";
export { clusterIdOf, memberIdOf, memberIdText } from "./members/member-ids.ts";
export { checkRestorable, restoreMember, restoreRevisionBumpDefault } from "./snapshot/restore.ts";
export type { RestoreMemberOptions, RestoreResult, RowReview } from "./snapshot/restore.ts";
export { openSnapshotSource, type SnapshotSource } from "./snapshot/snapshot-source.ts";
export type { CheckedRows } from "./snapshot/check-rows.ts";
export { liveRows, type LiveRow } from "./snapshot/live-rows.ts";
export { copyDatabase, salvageMember, type SalvagedMember } from "./snapshot/salvage.ts";
export { quotaBytesDefault } from "./server/limits.ts";
export { parseDurationMs } from "@triarch/base";
export { parseAutoCompaction } from "./server/auto-compaction.ts";
export type { AutoCompactionPolicy } from "./server/auto-compaction.ts";
export { describeAbandoned, readAbandonedMark, type AbandonedMark } from "./members/abandoned-mark.ts";
