// The thread of `verifyInWorker`: one request, one response.
import { assertDefined } from "@triarch/base";
import { runIfThread, type Platform } from "@triarch/platform";
import { verifySnapshot, type VerifyRequest } from "./verify-snapshot.ts";

export async function main(platform: Platform): Promise<void> {
  const parent = assertDefined(platform.threads.parentPort, "verify-worker.ts runs only as a worker thread");
  try {
    parent.postMessage(await verifySnapshot(platform, platform.threads.workerData as VerifyRequest));
  } catch (error) {
    parent.postMessage({ error: error instanceof Error ? error.message : String(error) });
  }
}

await runIfThread(main);
