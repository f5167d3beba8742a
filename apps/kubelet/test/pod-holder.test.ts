import t, { type Test } from "tap";
import type { Pod } from "@triarch/apimachinery";
import type { HolderReport } from "@triarch/failover";
import { silentLogger } from "@triarch/telemetry";
import { FakeClock } from "@triarch/test-support";
import { PodHolder, type PodHolderOptions } from "../src/pods/pod-holder.ts";
import type { PodView } from "../src/pods/pod-runner.ts";

/** A name that begins with "db" is of a StatefulSet. A claim has the name of its access mode. */
function podOf(uid: string, name: string, claimName?: string): Pod {
  const ownerReferences = [{ apiVersion: "apps/v1", kind: "StatefulSet", name: "db", uid: "u", controller: true }];
  const volumes = claimName === undefined ? [] : [{ name: "v", persistentVolumeClaim: { claimName } }];
  return {
    metadata: { uid, name, namespace: "n", ...(name.startsWith("db") && { ownerReferences }) },
    spec: { containers: [], volumes },
  };
}

function started(t: Test) {
  const time = new FakeClock();
  const api = { statusCode: 200, obstacles: {} as Record<string, string>, reports: [] as string[] };
  const raw = async ({ body }: { body: HolderReport }) => {
    api.reports.push([body.running, body.wanted].map((pods) => pods.map(({ uid }) => uid).join()).join("|"));
    const response = { kind: "recorded", version: "1", obstacles: api.obstacles };
    return { statusCode: api.statusCode, body: Buffer.from(JSON.stringify(response)) };
  };
  const holder = new PodHolder({
    client: { raw },
    timers: time,
    logger: silentLogger,
    nodeName: "a",
    key: { secret: "s", save: async () => undefined },
    volumes: { byIndex: (_index: string, claim: string) => [{ spec: { accessModes: [claim.slice(2)] } }] },
  } as unknown as PodHolderOptions);
  t.teardown(() => holder.close());
  /** As its worker does, again whenever it is woken. */
  const run = async (pod: Pod, { isRunning = false, isFenced = false } = {}): Promise<string> => {
    const view = { pod, sandboxes: [], containers: isRunning ? [{ state: { kind: "running" } }] : [] };
    const observe = () => holder.observe(view as unknown as PodView, { isFenced, wantsStart: !isRunning });
    holder.follow(pod, observe);
    observe();
    await time.pass(1);
    return holder.obstacleTo(pod) ?? "starts";
  };
  return { time, api, holder, run };
}

t.test("a pod with an identity starts on the API server's word, once every pod of the node is known", async (t) => {
  const { time, api, holder, run } = started(t);
  const db = podOf("1", "db-0");
  t.equal(await run(podOf("0", "web")), "starts", "a pod that may run twice needs none");
  t.match(await run(db), /has not confirmed/);
  t.strictSame(api.reports, []);
  api.obstacles = { 1: "it runs on b" };
  holder.noteListed(new Set());
  t.equal(await run(db), "it runs on b");
  api.statusCode = 500;
  await time.pass(2_000);
  t.match(holder.obstacleTo(db), /cannot report to the API: .*500/);
  [api.statusCode, api.obstacles] = [200, {}];
  await time.pass(2_000);
  t.equal(holder.obstacleTo(db), undefined);

  api.statusCode = 500;
  t.equal(await run(db), "starts", "it restarts without the API");
  t.not(await run(db, { isFenced: true }), "starts", "but not after its guard has stopped it");
  api.statusCode = 200;
  t.equal(await run(db), "starts");
  holder.forget("1");
  await time.pass(1);
  t.equal(api.reports.at(-1), "|", "its end is reported");
});

t.test("a server of 0.6 holds no pod back, and the next one hears of it", async (t) => {
  const { time, api, holder, run } = started(t);
  holder.noteListed(new Set());
  api.statusCode = 403;
  t.equal(await run(podOf("1", "db-0")), "starts");
  api.statusCode = 200;
  await time.pass(5_000);
  t.equal(api.reports.at(-1), "1|");
});

t.test("a pod waits for the node's own pod of its name or claim to end", async (t) => {
  const cases = [
    { first: podOf("1", "web"), second: podOf("2", "web"), waits: "when it ends" },
    { first: podOf("1", "x", "ReadWriteOnce"), second: podOf("2", "y", "ReadWriteOnce"), waits: "when it ends" },
    { first: podOf("1", "x", "ReadWriteOncePod"), second: podOf("2", "y", "ReadWriteOncePod"), waits: "always" },
    { first: podOf("1", "x", "ReadWriteMany"), second: podOf("2", "y", "ReadWriteMany"), waits: "never" },
  ];
  for (const { first, second, waits } of cases) {
    for (const isEnding of [false, true]) {
      const { time, holder, run } = started(t);
      holder.noteListed(new Set());
      await run(first, { isRunning: true });
      if (isEnding) holder.noteEnding("1");
      const expected =
        waits === "always" || (waits === "when it ends" && isEnding) ? /still runs on this node/ : /starts/;
      t.match(await run(second), expected, `${JSON.stringify(first.spec?.volumes)}, ending: ${isEnding}`);
      holder.forget("1");
      await time.pass(1);
      t.equal(holder.obstacleTo(second), undefined);
    }
  }
});

t.test("a pod that only the runtime knows is reported, and may have any claim of its namespace", async (t) => {
  const { api, holder, run } = started(t);
  holder.follow({ metadata: { uid: "orphan", name: "old", namespace: "n" } }, () => undefined);
  holder.noteEnding("orphan");
  holder.noteListed(new Set(["orphan"]));
  t.match(await run(podOf("1", "new", "ReadWriteOnce")), /n\/old, which has its name or its claim, still runs/);
  t.equal(api.reports.at(-1), "orphan|");
});
