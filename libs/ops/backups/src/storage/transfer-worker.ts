// The entry point of the thread that `TransferThread` starts.
import { assertDefined } from "@triarch/base";
import { runIfThread, type Platform } from "@triarch/platform";
import { manageThreadMemory } from "@triarch/telemetry";
import type { TransferRequest, TransferResponse } from "./transfer-thread.ts";
import { Transfers } from "./transfers.ts";

export function main(platform: Platform): void {
  const parent = assertDefined(platform.threads.parentPort, "transfer-worker.ts runs only as a worker thread");
  const transfers = new Transfers(platform);
  const respond = (response: TransferResponse): void => parent.postMessage(response);

  parent.on("message", ({ id, method, args }: TransferRequest) => {
    (Reflect.apply(transfers[method].bind(transfers), undefined, args) as Promise<unknown>).then(
      (result) => respond({ id, result }),
      (error: unknown) => respond({ id, error: error instanceof Error ? error.message : String(error) }),
    );
  });
}

await runIfThread((platform) => {
  // With continuous backups, the thread never ends.
  manageThreadMemory();
  main(platform);
});
