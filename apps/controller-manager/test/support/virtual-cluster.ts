// A test cluster on a fake clock, which moves to the next timer whenever the cluster is idle. A minute of back-off takes
// moments, and a slow machine cannot make a deadline expire early.
import { FakeClock } from "@triarch/test-support";
// Deferred controllers are loaded up front, because the clock does not wait for an import.
import "../../src/controllers/cron-job.ts";
import "../../src/controllers/policy-status.ts";
import "../../src/controllers/resource-quota.ts";
import { startCluster, type TestCluster, type TestClusterOptions } from "./cluster.ts";

/** Shortly before a full minute, so that a CronJob is due soon. */
const startMs = Date.UTC(2030, 5, 1, 12, 0, 50);
const patienceMs = 600_000;
export const pollMs = 100;

export interface VirtualCluster extends TestCluster {
  readonly time: FakeClock;
  /** @throws Error if `condition` does not hold within ten virtual minutes */
  readonly until: (condition: () => boolean | Promise<boolean>) => Promise<void>;
}

export async function withVirtualCluster(
  options: Omit<TestClusterOptions, "time">,
  use: (cluster: VirtualCluster) => Promise<void>,
): Promise<void> {
  const time = new FakeClock(startMs);
  const cluster = await startCluster({ ...options, time });
  const closed = new AbortController();
  const runTimers = async (): Promise<void> => {
    while (!closed.signal.aborted) {
      await cluster.settled();
      time.runNext();
    }
  };
  const running = runTimers();
  const until: VirtualCluster["until"] = async (condition) => {
    const deadlineMs = time.monotonicMs() + patienceMs;
    while (!(await condition())) {
      if (time.monotonicMs() > deadlineMs) throw new Error(`timed out: ${String(condition)}`);
      await time.sleep(pollMs);
    }
  };
  try {
    await use({ ...cluster, time, until });
  } finally {
    await cluster.close().finally(() => closed.abort());
    await running;
  }
}
