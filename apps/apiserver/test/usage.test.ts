// The messages and exit codes of a process that cannot start.
import { spawn } from "node:child_process";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { createServer, type AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import t from "tap";
import { runMain } from "./support/run-main.ts";

const program = fileURLToPath(new URL("../src/main.ts", import.meta.url));

interface Run {
  readonly code: number | null;
  readonly stderr: string;
}

async function runHere(args: readonly string[]): Promise<Run> {
  const running = runMain(args);
  return { code: await running.exited, stderr: running.stderr() };
}

async function runProcess(args: readonly string[]): Promise<Run> {
  const child = spawn(process.execPath, [program, ...args], { stdio: ["ignore", "ignore", "pipe"] });
  let stderr = "";
  child.stderr.setEncoding("utf8").on("data", (chunk: string) => {
    stderr += chunk;
  });
  const code = await new Promise<number | null>((resolve) => child.once("exit", resolve));
  return { code, stderr };
}

t.test("invalid invocations print one line, and the exit code distinguishes usage errors", async (t) => {
  const folder = await mkdtemp(join(tmpdir(), "apiserver-"));
  t.teardown(() => rm(folder, { recursive: true, force: true }));
  const config = join(folder, "m1.yaml");
  await writeFile(config, "name: m1\nlisten: x\n");
  const tooOften = join(folder, "m2.yaml");
  await writeFile(join(folder, "any.pem"), "PEM");
  const pair = { certFile: "any.pem", keyFile: "any.pem" };
  const valid = {
    name: "m2",
    dataDir: "data",
    clusterToken: "token",
    initialCluster: { m2: { peerUrl: "https://127.0.0.1:2380" } },
    api: { listen: ["127.0.0.1:6443"], ...pair, clientCaFile: "any.pem" },
    peer: { listen: "127.0.0.1:2380", ...pair, caFile: "any.pem" },
  };
  const store = { snapshots: { every: "1s", directory: "x" } };
  await writeFile(tooOften, JSON.stringify({ ...valid, store }));
  const blocker = createServer().listen(0, "127.0.0.1");
  t.teardown(() => blocker.close());
  await new Promise((resolve) => blocker.once("listening", resolve));
  const port = String((blocker.address() as AddressInfo).port);
  const cases: readonly [typeof runHere, readonly string[], number, RegExp][] = [
    [runHere, [], 2, /specify --config FILE or --standalone/],
    // The parser of the flags writes to the real standard error.
    [runProcess, ["--standalone", "--port", "x"], 2, /a port from 0 to 65535/],
    [runHere, ["--config", join(folder, "none.yaml")], 1, /can't read .*none\.yaml: ENOENT/],
    [runHere, ["--config", config], 2, /m1\.yaml: listen: unknown field/],
    [runHere, ["--config", tooOften], 2, /store.snapshots: is wrong: .*at least 10 s/],
    [
      runHere,
      ["--standalone", "--plain-http", "--log-level", "silent", "--data-dir", join(folder, "data"), "--port", port],
      1,
      /is in use by another process/,
    ],
  ];
  for (const [run, args, code, text] of cases) {
    const result = await run(args);
    t.equal(result.code, code, args.join(" "));
    t.match(result.stderr, text);
    t.equal(result.stderr.includes("    at "), false, "no stack trace");
  }
});
