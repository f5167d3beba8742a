// The actions that wait, and that check the promises with the workload and the checkers of every scenario.
import { checkServers, checkWrites } from "../checks/cluster.ts";
import { patienceSeconds } from "../site/host.ts";
import { demand, expect } from "../violation.ts";
import { ledgerNamespace } from "../workload/write-log.ts";
import type { Stage } from "./stage.ts";
import { numberIn, oneOf, type Act } from "./words.ts";

const progressWrites = 10;
const progressSeconds = 90;

function progress({ site, writer }: Stage): Promise<void> {
  const target = writer.acknowledged + progressWrites;
  return site.time.within(progressSeconds, "one failure", async () =>
    expect(writer.acknowledged >= target, `writes fail: ${writer.failures.at(-1) ?? "no server is ready"}`),
  );
}

const writes = {
  progress,

  async start(stage: Stage): Promise<void> {
    await stage.site.server.ensure("/api/v1/namespaces", { metadata: { name: ledgerNamespace } });
    stage.writer.start();
    await progress(stage);
  },

  async flawless(stage: Stage): Promise<void> {
    await progress(stage);
    const { failures } = stage.writer;
    demand(failures.length === 0, "one failure", failures.join("; "));
  },

  async check({ site, writer }: Stage): Promise<void> {
    await writer.stop();
    writer.checkReads();
    await checkWrites(site);
    site.say(`every server has all ${writer.acknowledged} acknowledged writes`);
  },
};

export const checkActions: Readonly<Record<string, Act>> = {
  sleep: ({ site }, [seconds]) => site.time.sleep(numberIn(seconds)),
  wait: (stage) => stage.wait(),
  writes: (stage, [verb]) => writes[oneOf(verb, ["start", "progress", "flawless", "check"])](stage),

  /** Unlike the operator after a round, it repairs nothing. */
  async healthy({ site }, [count]) {
    const wanted = numberIn(count);
    await site.time.within(patienceSeconds, "no dead end", async () => {
      const { problemDetails, members } = await site.server.status();
      expect(problemDetails.length === 0, problemDetails.map(({ message }) => message).join(" / "));
      const voters = members.filter(({ role }) => role === "leader" || role === "follower");
      expect(voters.length === wanted, `there are ${voters.length} voters`);
    });
    await checkServers(site);
  },
};
