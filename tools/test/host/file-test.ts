// What a test file gets from `import t from "tap"`. tap has one root test for each process, and this has one for each
// file. The binding is live, so a support module that an earlier file has loaded sees the current test.
import { resolve } from "node:path";
import { pathToFileURL } from "node:url";
import root, { Test, type TestOpts } from "tap";
import { fixturesOf } from "./protocol.ts";

// It runs no test, and its time limit would cover all files together.
root.setTimeout(0);

let current: Test | undefined;
export { current as default };

/** Loads the file, and writes the TAP of its tests to stdout. @param file relative to the current folder */
export function startFileTest(file: string, timeoutMs: number): Test {
  const options: TestOpts = {
    name: file,
    timeout: timeoutMs,
    testdir: resolve(fixturesOf(file)),
    cb: () => import(pathToFileURL(file).href),
  };
  const test = new Test(options);
  current = test;
  test.on("data", (text: string) => process.stdout.write(text));
  test.runMain(() => undefined);
  return test;
}
