// The entry point of the store thread.
import { runStoreThread } from "@triarch/kube-apiserver";

await runStoreThread();
