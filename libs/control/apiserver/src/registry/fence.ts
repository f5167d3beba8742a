import { StorageError, type Fence, type ResourceStore } from "@triarch/api-storage";

/** Evaluates a fence by a linearizable read, apart from any write. @throws StorageError "fenced" */
export async function requireFence(store: ResourceStore, fence: Fence): Promise<void> {
  try {
    if (fence.allows(await store.get(fence.resource, fence.key))) return;
  } catch (error) {
    if (!(error instanceof StorageError) || error.failure.code !== "notFound") throw error;
  }
  throw new StorageError({ code: "fenced" });
}
