import t from "tap";
import { systemPlatform } from "@triarch/platform";
import { createLogger } from "../src/index.ts";

/** Each outcome is the most bytes that a write takes, or the code of its error. */
function loggerWith(outcomes: (number | string)[]) {
  const written: Buffer[] = [];
  const writeSync = (_fd: number, bytes: Buffer): number => {
    const outcome = outcomes.shift() ?? bytes.length;
    if (typeof outcome === "string") throw Object.assign(new Error(outcome), { code: outcome });
    written.push(bytes.subarray(0, outcome));
    return outcome;
  };
  const files = { ...systemPlatform.files, writeSync: writeSync as typeof systemPlatform.files.writeSync };
  const logger = createLogger({ component: "test" }, { platform: { ...systemPlatform, files } });
  const messages = () =>
    Buffer.concat(written)
      .toString()
      .trim()
      .split("\n")
      .map((line) => (JSON.parse(line) as { msg: string }).msg);
  return { logger, messages };
}

t.test("a line survives short writes and a pipe that is full for a moment", async (t) => {
  const { logger, messages } = loggerWith([5, "EAGAIN", "EAGAIN", 20]);
  logger.info({}, "größer");
  t.strictSame(messages(), ["größer"]);
});

t.test("a full disk or a closed pipe costs only its lines", async (t) => {
  const { logger, messages } = loggerWith(["ENOSPC", "EPIPE"]);
  for (const message of ["first", "second", "third"]) logger.info({}, message);
  t.strictSame(messages(), ["third"]);
});
