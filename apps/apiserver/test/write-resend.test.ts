import { StatusError, tooManyRequests } from "@triarch/api";
import { StorageError, type StorageFailure } from "@triarch/api-storage";
import t from "tap";
import { statusAnswer } from "../src/request/answer.ts";
import { statusOfStorageError, withoutUnsafeRetry } from "../src/request/failures.ts";

const subject = { resource: { group: "", resource: "pods", kind: "Pod" }, name: "a" };

function retryAfter(error: StatusError, method: string, verb: string): unknown {
  return statusAnswer(withoutUnsafeRetry(error.status, error, { method, verb })).headers?.["retry-after"];
}

function fromStorage(failure: StorageFailure): StatusError {
  const cause = new StorageError(failure);
  return new StatusError(statusOfStorageError(cause, subject), { cause });
}

t.test("a write that failed in storage never gets Retry-After", async (t) => {
  const failures: StorageFailure[] = [
    { code: "tooManyRequests" },
    { code: "tooLargeResourceVersion", requested: "2", current: "1" },
    { code: "timeout", message: "leader changed" },
    { code: "unavailable", message: "no leader" },
  ];
  for (const failure of failures) t.equal(retryAfter(fromStorage(failure), "POST", "create"), undefined, failure.code);
  t.equal(retryAfter(fromStorage({ code: "tooManyRequests" }), "GET", "list"), "1", "a read keeps it");
});

t.test("a rejection by admission keeps Retry-After, except in the middle of a collection", async (t) => {
  const denied = new StatusError(tooManyRequests("denied by a webhook", 3));
  t.equal(retryAfter(denied, "DELETE", "delete"), "3");
  t.equal(retryAfter(denied, "DELETE", "deletecollection"), undefined);
});
