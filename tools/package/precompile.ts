// Runs the staged programs once, and ships the code that V8 has compiled for them. Otherwise the first start on a machine,
// which a recovery waits for, would take twice the CPU of a later one.
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { cpSync, existsSync, globSync, mkdirSync, mkdtempDisposableSync, renameSync, rmSync, statSync } from "node:fs";
import { createServer, type AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { top } from "./stage.ts";

const compiledPath = "lib/triarch/dist/compiled";
const timeoutMs = 180_000;
/** The supervisor terminates its threads, so they save their code only at the loader's first checkpoint. */
const threadsSavedMs = 3_500;
/** Not the usual ones, on which a server of this machine would listen at every address. */
const ports = "--port 16443 --etcd-port 16379 --peer-port 16380 --kubelet-port 16250";

/** The staged Node must be able to run here. It needs no root, and listens only on loopback addresses. */
export async function precompile(prefix: string): Promise<void> {
  using scratch = mkdtempDisposableSync(join(tmpdir(), "triarch-compile-"));
  const triarch = join(prefix, "bin/triarch");
  const cache = join(scratch.path, "cache");
  const env = { PATH: process.env["PATH"], NODE_COMPILE_CACHE: cache, TRIARCH_PRECOMPILE: "1" };
  const options = { cwd: scratch.path, env, timeout: timeoutMs };
  const run = (command: string): void => void execFileSync(triarch, command.split(" "), { ...options, stdio: "pipe" });
  const serve = async (command: string, readyText: string, meanwhile?: () => Promise<void>): Promise<void> => {
    const child = spawn(triarch, command.split(" "), options);
    const exited = once(child, "exit");
    let output = "";
    const ready = new Promise<true>((resolve) => {
      for (const stream of [child.stdout, child.stderr])
        stream.on("data", (chunk) => (output += String(chunk)).includes(readyText) && resolve(true));
    });
    try {
      if ((await Promise.race([ready, exited])) !== true) throw new Error(`triarch ${command} failed:\n${output}`);
      await meanwhile?.();
    } finally {
      child.kill();
      await exited;
    }
  };

  // Each run has an address of its own, so that several can run at once.
  const address = `127.${1 + (process.pid >> 16)}.${(process.pid >> 8) & 255}.${process.pid & 255}`;
  const host = `--name s1 --runtime hollow --advertise-address ${address}`;
  await serve(
    `server --cluster-init --worker ${host} ${ports} --bind-address ${address} --data-dir a`,
    " is ready",
    async () => {
      await sleep(threadsSavedMs);
      run("status --data-dir a");
      run("snapshot keygen key");
      run("snapshot save backup --bundle --key-file key --data-dir a");
    },
  );
  run("--help");
  run(`snapshot restore backup --key-file key ${host} --data-dir b`);
  await serve(`api --port ${await freePort()} --token ${crypto.randomUUID()} --data-dir c`, "kubeconfig is");
  for (const folder of globSync(join(cache, "*/chunks")))
    cpSync(folder, join(prefix, compiledPath), { recursive: true });
  execFileSync("chmod", ["-R", "a+rX", join(prefix, compiledPath)]);
}

/** Like `precompile`, but keeps the result until dist/ is built again. Several processes may call it at once. */
export async function precompileOnce(prefix: string): Promise<void> {
  const cache = join(top, ".cache/compiled");
  const kept = join(cache, String(statSync(join(top, "dist/cli.js")).mtimeMs));
  if (existsSync(kept)) return cpSync(kept, join(prefix, compiledPath), { recursive: true });
  await precompile(prefix);
  const outdated = globSync(join(cache, "[0-9]*")).filter((folder) => folder !== kept);
  for (const folder of outdated) rmSync(folder, { recursive: true, force: true });
  mkdirSync(cache, { recursive: true });
  using staging = mkdtempDisposableSync(join(cache, "new-"));
  cpSync(join(prefix, compiledPath), join(staging.path, "code"), { recursive: true });
  try {
    renameSync(join(staging.path, "code"), kept);
  } catch (error) {
    // Another process may have stored its result first.
    if (!existsSync(kept)) throw error;
  }
}

async function freePort(): Promise<number> {
  await using server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  return (server.address() as AddressInfo).port;
}
