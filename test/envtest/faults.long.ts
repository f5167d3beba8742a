// `triarch/testing` with faults: each logged fault is what a client sees, and a seed repeats its schedule.
import t, { type Test } from "tap";
import { Agent, request } from "undici";
import {
  type FaultOptions,
  type InjectedFault,
  startTestApiServer,
  type TestApiServerOptions,
} from "../../apps/triarch/src/testing/index.ts";
import { until } from "../support/until.ts";

const timeout = 600_000;
const patienceMs = 180_000;
const maps = "/api/v1/namespaces/default/configmaps";

async function start(t: Test, faults: FaultOptions, more: TestApiServerOptions = {}) {
  const log: InjectedFault[] = [];
  const onFault = (fault: InjectedFault): void => void log.push(fault);
  const server = await startTestApiServer({ ...more, faults: { ...faults, onFault }, startTimeoutMs: patienceMs });
  const dispatcher = new Agent({ connect: { ca: server.caCertificate } });
  t.teardown(() => Promise.all([dispatcher.destroy(), server.stop()]));
  const clientOf = (userAgent: string) => async (method: string, path: string, body?: object) => {
    const headers = {
      authorization: `Bearer ${server.token}`,
      "content-type": "application/json",
      "user-agent": userAgent,
    };
    const response = await request(server.url + path, { method, headers, dispatcher, body: JSON.stringify(body) });
    return { statusCode: response.statusCode, text: await response.body.text() };
  };
  const exempt = clientOf("no-faults");
  const namesIn = async (path: string): Promise<string[]> => {
    const { items } = JSON.parse((await exempt("GET", path)).text) as { items: { metadata: { name: string } }[] };
    return items.map(({ metadata }) => metadata.name);
  };
  return { log, call: clientOf("operator"), exempt, namesIn, stop: () => server.stop() };
}

t.setTimeout(3 * timeout);

t.test("a seed repeats the faults of writes, and the log says which were executed", { timeout }, async (t) => {
  const scheduleOf = async (seed: number, more?: TestApiServerOptions): Promise<string[]> => {
    const { log, call, namesIn, stop } = await start(t, { seed, kinds: ["conflict", "unknown-outcome"] }, more);
    const codes: number[] = [];
    for (let i = 1; i <= 100; i++) codes.push((await call("POST", maps, { metadata: { name: `m${i}` } })).statusCode);
    const stored = await namesIn(maps);
    const seen = codes.flatMap((code, i) => {
      const effect = stored.includes(`m${i + 1}`) ? "executed" : "dropped";
      if (code === 201 && effect === "executed") return [];
      return `create configmaps #${i + 1} (default) is ${effect}, and gets ${code}`;
    });
    await stop();
    t.strictSame(
      log.map(({ message }) => message),
      seen,
    );
    t.ok(log.every(({ time }) => Math.abs(Date.now() - Date.parse(time)) < timeout));
    return seen;
  };
  const first = await scheduleOf(5);
  t.match(first.join(), /executed/);
  t.match(first.join(), /dropped/);
  t.strictSame(await scheduleOf(5, { controllers: true }), first, "the controllers' writes do not shift it");
  t.strictNotSame(await scheduleOf(6), first);
});

t.test("watches expire, unless their client opts out", { timeout }, async (t) => {
  const { log, call, exempt } = await start(t, { kinds: ["expired-watch"] });
  const undisturbed = exempt("GET", `${maps}?watch=1&timeoutSeconds=10`);
  await call("POST", maps, { metadata: { name: "first" } });
  const lines = (await call("GET", `${maps}?watch=1`)).text.trim().split("\n");
  t.match(JSON.parse(lines.at(-1) ?? ""), { type: "ERROR", object: { code: 410, reason: "Expired" } });
  t.notMatch((await undisturbed).text, /ERROR/);
  t.match(log[0], { kind: "expired-watch", message: /^#1, due at \d\.\d s: every watch gets 410$/ });
});

t.test("failovers break connections, and lose no acknowledged write", { timeout }, async (t) => {
  const dataDir = t.testdir();
  const { log, call, namesIn, stop } = await start(t, { kinds: ["failover"] }, { dataDir, controllers: true });
  const watch = t.rejects(call("GET", `${maps}?watch=1`), "a watch is broken");
  const acknowledged: string[] = [];
  let sent = 0;
  await until("a write after the third failover", patienceMs, async () => {
    const [name, failovers] = [`m${++sent}`, log.length];
    const response = await call("POST", maps, { metadata: { name } }).catch(() => undefined);
    if (response?.statusCode !== 201) return undefined;
    acknowledged.push(name);
    return failovers >= 3 || undefined;
  });
  await watch;
  const leaders = log.map(({ message }) => /the leader (m\d) is killed/.exec(message)?.[1]);
  t.ok(
    leaders.every((name, i) => name !== undefined && name !== leaders[i - 1]),
    "another server leads after each",
  );
  await until("the controllers still work", patienceMs, async () => {
    await call("POST", "/api/v1/namespaces", { metadata: { name: "late" } }).catch(() => undefined);
    const accounts = await namesIn("/api/v1/namespaces/late/serviceaccounts").catch(() => []);
    return accounts.length > 0 || undefined;
  });
  await stop();

  await t.rejects(startTestApiServer({ dataDir }), /was written with faults; start it with them/);
  const stored = await (await start(t, { kinds: [] }, { dataDir })).namesIn(maps);
  t.strictSame(
    acknowledged.filter((name) => !stored.includes(name)),
    [],
  );
});
