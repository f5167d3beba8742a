import { spawn } from "node:child_process";
import { once } from "node:events";
import t from "tap";
import { systemPlatform } from "@triarch/platform";
import { isRunning, processStartTime } from "../src/index.ts";

t.test("without /proc, ps tells whether a process runs", async (t) => {
  const readFileSync = () => {
    throw new Error("ENOENT");
  };
  const platform = { ...systemPlatform, files: { ...systemPlatform.files, readFileSync, existsSync: () => false } };
  const child = spawn("sleep", ["60"]);
  const recorded = { name: "sleep", pid: child.pid!, startTime: processStartTime(child.pid!, { platform }) ?? "" };
  t.ok(isRunning(recorded, { platform }));
  t.notOk(isRunning({ ...recorded, startTime: "Thu Jan 1 00:00:00 1970" }, { platform }), "a reused pid");
  child.kill();
  await once(child, "exit");
  t.notOk(isRunning(recorded, { platform }));
});
