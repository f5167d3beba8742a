// The entry point of the thread that `TransferThread` starts.
import { parentPort } from "node:worker_threads";
import { assertDefined } from "@triarch/base";
import type { TransferRequest, TransferResponse } from "./transfer-thread.ts";
import { Transfers } from "./transfers.ts";

const parent = assertDefined(parentPort, "transfer-worker.ts runs only as a worker thread");
const transfers = new Transfers();
const respond = (response: TransferResponse): void => parent.postMessage(response);

parent.on("message", ({ id, method, args }: TransferRequest) => {
  (Reflect.apply(transfers[method].bind(transfers), undefined, args) as Promise<unknown>).then(
    (result) => respond({ id, result }),
    (error: unknown) => respond({ id, error: error instanceof Error ? error.message : String(error) }),
  );
});
