// Disk faults for one process, through strace's system call injection. The file system itself is not touched, because
// other members and programs may share it.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readdirSync, readFileSync } from "node:fs";
import { createInterface } from "node:readline";

const calls = "pwrite64,pwritev,fdatasync";
const injections = { "disk-full": `${calls}:error=ENOSPC`, "disk-slow": "fdatasync:delay_enter=200ms" } as const;

export async function impairDisk(
  pid: number,
  kind: keyof typeof injections,
  undo: AsyncDisposableStack,
): Promise<void> {
  // Only the thread pool writes files. Tracing the other threads would slow the whole process.
  const tasks = `/proc/${pid}/task`;
  const threads = readdirSync(tasks).filter((id) => readFileSync(`${tasks}/${id}/comm`, "utf8").startsWith("libuv"));
  const args = ["-o", "/dev/null", "-e", `trace=${calls}`, "-e", `inject=${injections[kind]}`, "-p", threads.join(",")];
  const strace = spawn("strace", args, { stdio: ["ignore", "ignore", "pipe"] });
  await once(strace, "spawn");
  const exited = once(strace, "exit");
  undo.defer(async () => {
    strace.kill("SIGINT");
    await exited;
  });
  let attached = 0;
  for await (const line of createInterface(strace.stderr)) {
    if (!line.endsWith(" attached")) throw new Error(line);
    if (++attached === threads.length) return;
  }
  throw new Error(`strace could not attach to process ${pid}`);
}
