// The entry point of the store thread: a member of the store, with the backup controller beside it (ADR 16).
import { backupExtension } from "@triarch/archive";
import { runStoreThread } from "@triarch/kube-apiserver";

await runStoreThread(backupExtension);
