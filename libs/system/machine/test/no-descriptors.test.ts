import t from "tap";
import { systemPlatform as platform } from "@triarch/platform";
import { runCommand } from "../src/command.ts";

t.test("without a file descriptor left, a command fails and the process goes on", async (t) => {
  const script = `
    import { closeSync, openSync } from "node:fs";
    const { systemPlatform: platform } = await import(${JSON.stringify(import.meta.resolve("@triarch/platform"))});
    const { tryCommand } = await import(${JSON.stringify(import.meta.resolve("../src/command.ts"))});
    const opened = [];
    try {
      while (opened.length < 1000) opened.push(openSync("/dev/null"));
    } catch {}
    const results = [await tryCommand("cat", [], { input: "one", platform })];
    opened.forEach((fd) => closeSync(fd));
    results.push(await tryCommand("cat", [], { input: "two", platform }));
    console.log(JSON.stringify(results));`;
  const limited = ["-c", 'ulimit -n 200; exec "$@"', "sh", process.execPath, "--input-type=module", "--eval", script];
  t.same(JSON.parse(await runCommand("sh", limited, { platform })), [
    { exitCode: 127, stdout: "", stderr: "spawn cat EMFILE" },
    { exitCode: 0, stdout: "two", stderr: "" },
  ]);
});
