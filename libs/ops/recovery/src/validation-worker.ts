// The entry point of the thread that `ValidationThread` starts.
import { parentPort, workerData } from "node:worker_threads";
import { assertDefined } from "@triarch/base";
import type { EncryptionConfiguration } from "@triarch/encryption";
import { failuresOf, unpack, type PackedBatch } from "./row-batch.ts";
import { RowDecoder } from "./stored-objects.ts";
import type { ValidationResponse } from "./validation-thread.ts";

const parent = assertDefined(parentPort, "validation-worker.ts runs only as a worker thread");
const decoder = new RowDecoder(workerData as EncryptionConfiguration | undefined);

parent.on("message", (batch: PackedBatch) => {
  const response: ValidationResponse = { sizeBytes: batch.sizeBytes, failures: failuresOf(unpack(batch), decoder) };
  parent.postMessage(response);
});
