import { join } from "node:path";
import t from "tap";
import { systemPlatform as platform } from "@triarch/platform";
import { launch } from "../src/processes/launch.ts";
import type { ProcessSpec } from "../src/processes/process-spec.ts";

t.test("a start that fails is a run that has ended, whether Node throws or emits the error", async (t) => {
  const folder = t.testdir({ file: "" });
  const exitOf = (program: string) =>
    launch(platform, { name: "one", command: [program] } as unknown as ProcessSpec, join(folder, "log")).exited;
  t.match(await exitOf(join(folder, "missing")), /^could not start: .*ENOENT/);
  t.match(await exitOf(join(folder, "file/below")), /^could not start: .*ENOTDIR/);
});
