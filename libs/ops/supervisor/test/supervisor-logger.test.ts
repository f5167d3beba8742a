import t from "tap";
import { OperationError } from "@triarch/reporting";
import { systemPlatform } from "@triarch/platform";
import { supervisorLogger } from "../src/index.ts";

function open(levels: () => string = () => "info") {
  const [lines, sentences]: [string[], string[]] = [[], []];
  const logger = supervisorLogger(systemPlatform, {
    levels,
    append: (line) => lines.push(line),
    print: (sentence) => sentences.push(sentence),
  });
  return { logger, lines, sentences, entries: () => lines.map((line) => JSON.parse(line) as { msg: string }) };
}

t.test("the file has levels and fields, and the terminal has marked sentences", async (t) => {
  const { logger, sentences, entries } = open();
  logger.child({ host: "s1" }).error({ process: "kubelet" }, "kubelet exited");
  logger.warn({}, "retrying");
  logger.info({}, "s1 is ready");
  t.strictSame(sentences, ["error: kubelet exited", "warning: retrying", "s1 is ready"]);
  t.match(entries(), [
    { level: "error", time: /Z$/, component: "supervisor", host: "s1", process: "kubelet", msg: /^kubelet exited$/ },
    { level: "warn" },
    { level: "info" },
  ]);
});

t.test("the current level applies to the file, but not to audit entries or the terminal", async (t) => {
  let levels = "";
  const { logger, sentences, entries } = open(() => levels);
  for (levels of ["warn", "warn,supervisor=debug", "invalid", "silent"]) {
    logger.debug({}, "detail");
    logger.info({}, levels);
  }
  logger.info({ audit: true }, "sent keys");
  t.strictSame(
    entries().map(({ msg }) => msg),
    ["detail", "warn,supervisor=debug", "invalid", "sent keys"],
  );
  t.strictSame(sentences, ["warn", "warn,supervisor=debug", "invalid", "silent", "sent keys"]);
});

t.test("control characters are escaped, and the cause of an error is left out", async (t) => {
  const { logger, lines, sentences, entries } = open();
  const msg = '"a" %s\n\u009b';
  logger.info({ error: new OperationError("rejected", "no entry", { cause: new Error("the token") }) }, msg);
  t.hasStrict(entries(), [{ msg, error: { type: "OperationError", message: "no entry", code: "rejected" } }]);
  t.notMatch(lines.join(), /the token|\u009b/);
  t.strictSame(sentences, ['"a" %s\\u000a\\u009b']);
});

t.test("a full disk loses only the file's line", async (t) => {
  const sentences: string[] = [];
  const append = (): void => {
    throw new Error("ENOSPC");
  };
  supervisorLogger(systemPlatform, {
    levels: () => "info",
    append,
    print: (sentence) => sentences.push(sentence),
  }).info({}, "stopping");
  t.strictSame(sentences, ["stopping"]);
});
