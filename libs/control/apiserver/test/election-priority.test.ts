import { once } from "node:events";
import { spawn } from "node:child_process";
import { text } from "node:stream/consumers";
import t from "tap";
import type { Timers } from "@triarch/base";
import { afterElectionMs, raiseDuringElections, raisedMsMax } from "../src/server/election-priority.ts";
import { raisedNice } from "../src/server/process-priority.ts";

t.test("the priority is raised from the loss of a leader until a timer ends it", async (t) => {
  const calls: string[] = [];
  const waits = new Map<() => void, number>();
  const after: Timers["after"] = (delayMs, run) => {
    waits.set(run, delayMs);
    return { cancel: () => void waits.delete(run) };
  };
  const elapse = (): void => {
    for (const run of waits.keys()) run();
    waits.clear();
  };
  const leaderIs = raiseDuringElections(
    { raise: () => calls.push("raise"), restore: () => calls.push("restore") },
    { after },
  );
  leaderIs(1n);
  t.same([calls, waits.size], [[], 0], "not for the first leader, or a transfer");
  leaderIs(0n);
  t.same([calls, [...waits.values()]], [["raise"], [raisedMsMax]]);
  leaderIs(2n);
  t.same([calls, [...waits.values()]], [["raise"], [afterElectionMs]]);
  elapse();
  leaderIs(0n);
  elapse();
  leaderIs(3n);
  t.same([calls, waits.size], [["raise", "restore", "raise", "restore"], 0], "also when no leader is elected");
});

/** The nice values of a new process's threads after `raise` and after `restore`. A thread is started in between. */
async function niceValues(prelude: string): Promise<unknown> {
  const script = `
    import { once } from "node:events";
    import { readdirSync } from "node:fs";
    import { getPriority, setPriority } from "node:os";
    import { Worker } from "node:worker_threads";
    import { processPriority } from ${JSON.stringify(import.meta.resolve("../src/server/process-priority.ts"))};
    import { systemPlatform } from ${JSON.stringify(import.meta.resolve("@triarch/platform"))};
    const values = () => [...new Set(readdirSync("/proc/self/task").map((id) => getPriority(Number(id))))].sort();
    ${prelude};
    const priority = processPriority(systemPlatform);
    priority?.raise();
    const raised = getPriority();
    await once(new Worker("setInterval(() => {}, 1000)", { eval: true }), "online");
    priority?.restore();
    console.log(JSON.stringify({ raised, restored: values() }));
    process.exit();`;
  const args = ["--disable-warning=ExperimentalWarning", "--input-type=module", "--eval", script];
  const child = spawn(process.execPath, args, { detached: true, stdio: ["ignore", "pipe", "inherit"] });
  const [output] = await Promise.all([text(child.stdout), once(child, "exit")]);
  return JSON.parse(output);
}

/** `nice` reports the value that its command gets, which stays 0 without the privilege. */
const grantedNice = Number(await text(spawn("nice", ["-n", String(raisedNice), "nice"]).stdout));

t.test("a real process", { skip: grantedNice !== raisedNice && "needs CAP_SYS_NICE and nice 0" }, async (t) => {
  t.same(await niceValues(""), { raised: raisedNice, restored: [0] });
  t.same(await niceValues("process.setuid(65534)"), { raised: 0, restored: [0] }, "without the privilege");
  t.match(await niceValues("setPriority(5)"), { raised: 5 }, "with an operator's own value");
});
