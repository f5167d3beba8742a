// A test cluster on virtual time, with its own data directory.
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
// Deferred controllers are loaded up front, because virtual time does not wait for an import.
import "../../src/controllers/cron-job.ts";
import "../../src/controllers/resource-quota.ts";
import { startCluster, type TestCluster, type TestClusterOptions } from "./cluster.ts";
import { VirtualTime } from "./virtual-time.ts";

const patienceMs = 600_000;

export interface VirtualCluster extends TestCluster {
  readonly time: VirtualTime;
  /** @throws Error if `condition` does not hold within ten virtual minutes */
  readonly until: (condition: () => boolean) => Promise<void>;
}

export async function withVirtualCluster(
  options: Omit<TestClusterOptions, "dataDir" | "time">,
  use: (cluster: VirtualCluster) => Promise<void>,
): Promise<void> {
  const dataDir = mkdtempSync(join(tmpdir(), "controllers-"));
  const time = new VirtualTime();
  const cluster = await startCluster({ ...options, dataDir, time });
  const ticking = time.run();
  const until = async (condition: () => boolean): Promise<void> => {
    const deadlineMs = time.monotonicMs() + patienceMs;
    while (!condition()) {
      if (time.monotonicMs() > deadlineMs) throw new Error(`timed out: ${String(condition)}`);
      await time.sleep();
    }
  };
  try {
    await use({ ...cluster, time, until });
  } finally {
    await cluster.close().finally(() => time.close());
    await ticking;
    rmSync(dataDir, { recursive: true, force: true });
  }
}
