// Runs test files one after another, so that they share loaded modules, compiled code and memoized fixtures.
// A file has ended when the event loop is empty, as if the process were its own: a leaked socket still names its file.
import { once } from "node:events";
import { Socket } from "node:net";
import { resolve } from "node:path";
import { createInterface } from "node:readline";
import { startFileTest } from "./file-test.ts";
import { readyLine, requestDescriptor, type FileRequest } from "./protocol.ts";

/** @returns whether the file has passed */
async function runFile({ cwd, file, timeoutMs }: FileRequest): Promise<boolean> {
  const variables = { ...process.env };
  process.chdir(cwd);
  process.argv[1] = resolve(file);
  const test = startFileTest(file, timeoutMs);
  const onUncaught = (error: Error): void => {
    if (test.results === undefined) {
      test.threw(error);
      return;
    }
    console.error(error);
    process.exit(1);
  };
  const onExit = (): void => {
    console.error(`the process exited during ${file}`);
    process.exitCode = 1;
  };
  process.on("uncaughtException", onUncaught).on("exit", onExit);
  await once(process, "beforeExit");
  // A test waits for something that can no longer happen.
  if (test.results === undefined) test.endAll();
  process.off("uncaughtException", onUncaught).off("exit", onExit);
  process.chdir(cwd);
  restoreEnvironment(variables);
  return test.results?.ok === true && !process.exitCode;
}

function restoreEnvironment(variables: NodeJS.ProcessEnv): void {
  for (const name of Object.keys(process.env)) if (!(name in variables)) Reflect.deleteProperty(process.env, name);
  Object.assign(process.env, variables);
}

const requests = new Socket({ fd: requestDescriptor, writable: false });
for await (const line of createInterface({ input: requests })) {
  requests.unref();
  if (!(await runFile(JSON.parse(line) as FileRequest))) process.exit(1);
  requests.ref();
  process.stdout.write(readyLine);
}
