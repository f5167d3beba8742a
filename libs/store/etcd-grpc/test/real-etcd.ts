import { spawn, spawnSync } from "node:child_process";
import { readdirSync } from "node:fs";
import { once } from "node:events";
import { join } from "node:path";
import { freePorts, programsFolder } from "@triarch/test-support";
import { bcryptCost } from "./lone-store.ts";

/** One real etcd on loopback, in plain text. */
export interface RealEtcd {
  readonly url: string;
  close(): Promise<void>;
}

/** Options of a test that needs the program. */
export const needsEtcd = {
  skip: spawnSync("etcd", ["--version"]).status === 0 ? false : "etcd is not installed",
};

/**
 * Finds releases of a program that are newer than the system's package: files such as `etcd-3.6.5` or `etcdctl-3.5.21`
 * in `TRIARCH_ETCD_PROGRAMS`, or by default in the folder that `npm run test:programs` fills.
 */
export function laterPrograms(
  name: "etcd" | "etcdctl",
): readonly { readonly version: string; readonly file: string }[] {
  const folder = process.env["TRIARCH_ETCD_PROGRAMS"] ?? programsFolder();
  try {
    return readdirSync(folder)
      .filter((file) => file.startsWith(`${name}-`))
      .sort()
      .map((file) => ({ version: file.slice(name.length + 1), file: join(folder, file) }));
  } catch {
    return []; // no such folder
  }
}

/** @throws Error with etcd's output if it exits instead of serving */
export async function startRealEtcd(
  dataDir: string,
  flags: readonly string[] = [],
  program = "etcd",
): Promise<RealEtcd> {
  const [clientPort, peerPort] = await freePorts(2);
  const url = `http://127.0.0.1:${clientPort}`;
  const peerUrl = `http://127.0.0.1:${peerPort}`;
  const args = [
    `--data-dir=${dataDir}`,
    `--listen-client-urls=${url}`,
    `--advertise-client-urls=${url}`,
    `--listen-peer-urls=${peerUrl}`,
    `--initial-advertise-peer-urls=${peerUrl}`,
    `--initial-cluster=default=${peerUrl}`,
    `--bcrypt-cost=${bcryptCost}`,
    ...flags,
  ];
  const child = spawn(program, args, { stdio: ["ignore", "ignore", "pipe"], env: { PATH: process.env["PATH"] } });
  const exited = once(child, "exit");
  let log = "";
  await new Promise<void>((resolve, reject) => {
    child.stderr.on("data", (chunk: Buffer) => {
      log = (log + chunk.toString()).slice(-20_000);
      if (/ready to serve client requests|serving insecure client requests/.test(log)) resolve();
    });
    exited.then(() => reject(new Error(`etcd ended: ${log}`)), reject);
  });
  return {
    url,
    close: async () => {
      child.kill("SIGKILL");
      await exited;
    },
  };
}
