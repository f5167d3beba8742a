// Converts large protobuf rows for the watch caches. A cache waits for it, so it shares no thread with clients' jobs.
import type { ConvertElsewhere } from "@triarch/api-storage";
import type { Platform } from "@triarch/platform";
import { JobThread } from "./job-thread.ts";

/** Beyond this, a cache converts its row itself. */
const waitingPerResourceMax = 256;

export class RowThread {
  readonly #thread: JobThread;

  constructor(platform: Platform) {
    this.#thread = new JobThread(platform, "large rows", waitingPerResourceMax);
  }

  readonly convert: ConvertElsewhere = ({ group, version, resource }, value, revision) =>
    this.#thread.run(`${resource}.${group}`, (worker) => {
      worker.serve({});
      // A view would be copied with its whole page of rows.
      return worker.call("readRow", { resource: { group, version, resource }, value: new Uint8Array(value), revision });
    });

  close(): Promise<void> {
    return this.#thread.close();
  }
}
