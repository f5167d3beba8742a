import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import t from "tap";

const program = join(import.meta.dirname, "sample-program.ts");
const run = (...args: string[]) => spawnSync(process.execPath, [program, ...args], { encoding: "utf8" });

t.test("defaults are Kubernetes', and SIGTERM exits with 0", async (t) => {
  const child = spawn(process.execPath, [program]);
  t.hasStrict(JSON.parse(String(await once(child.stdout, "data"))), {
    leaderElect: true,
    leaderElectLeaseDuration: 15_000,
    leaderElectRenewDeadline: 10_000,
    leaderElectRetryPeriod: 2_000,
    leaderElectResourceName: "sample",
  });
  child.kill("SIGTERM");
  t.strictSame(await once(child, "exit"), [0, null]);
});

t.test("a failure closes the health server and exits with 1", async (t) => {
  t.match(run("--fail", "--leader-elect=false"), {
    status: 1,
    stdout: '"leaderElect":false',
    stderr: "sample: planted failure",
  });
});

t.test("a bad value names the flag and exits with 2", async (t) => {
  t.match(run("--leader-elect-retry-period", "2"), { status: 2, stderr: /retry-period.*such as 500ms/ });
});
