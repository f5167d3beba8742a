// Runs only as a worker thread: see passwords.ts.
import { assertDefined } from "@triarch/base";
import bcrypt from "bcryptjs";
import { runIfThread, type Platform } from "@triarch/platform";
import type { PasswordJob, PasswordResult } from "./passwords.ts";

export function main(platform: Platform): void {
  const parent = assertDefined(platform.threads.parentPort, "password-worker.ts runs only as a worker thread");

  parent.on("message", ({ id, job }: { readonly id: number; readonly job: PasswordJob }) => {
    parent.postMessage(run(id, job));
  });
}

function run(id: number, job: PasswordJob): PasswordResult {
  try {
    // Go writes the prefix 2a. The 2b of bcryptjs is the same hash under a newer name, and Go accepts both.
    if (job.kind === "hash") return { id, value: bcrypt.hashSync(job.password, job.cost).replace(/^\$2b\$/, "$2a$") };
    return { id, value: isBcrypt(job.hash) && bcrypt.compareSync(job.password, job.hash) };
  } catch (error) {
    return { id, error: error instanceof Error ? error.message : String(error) };
  }
}

function isBcrypt(hash: string): boolean {
  return /^\$2[aby]\$\d\d\$[./A-Za-z0-9]{53}$/.test(hash);
}

await runIfThread(main);
