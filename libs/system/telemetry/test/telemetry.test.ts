import { connect } from "node:net";
import t from "tap";
import { systemPlatform as platform } from "@triarch/platform";
import { Counter, createLogger, createRegistry, parseLogLevels, startHealthServer } from "@triarch/telemetry";

t.test("one JSON line per event, with the component's own level", async (t) => {
  const lines: string[] = [];
  const destination = { write: (line: string) => void lines.push(line) };
  const logger = createLogger({ component: "raft", levels: "info,raft=debug,http=warn", destination }, { platform });
  logger.child({ member: "m1" }).debug({ term: 3 }, "became leader");
  createLogger({ component: "http", levels: "info,http=warn", destination }, { platform }).info({}, "not shown");
  t.equal(lines.length, 1);
  t.match(JSON.parse(lines[0] ?? ""), {
    level: "debug",
    component: "raft",
    member: "m1",
    term: 3,
    msg: "became leader",
  });
  t.throws(() => parseLogLevels("raft=loud"), /raft=loud/);
});

t.test("health endpoints respond, name the failed check, and serve metrics", async (t) => {
  const registry = createRegistry("test");
  new Counter({ name: "things_total", help: "things", registers: [registry] }).inc(2);
  let problem: string | undefined = "still syncing";
  const server = await startHealthServer(
    {
      host: "127.0.0.1",
      port: 0,
      registry,
      readyz: [{ name: "informer-sync", check: () => problem }],
    },
    { platform },
  );
  t.teardown(() => server.close());
  const get = async (path: string) => {
    const reply = await fetch(`http://127.0.0.1:${server.port}${path}`);
    return { code: reply.status, text: await reply.text() };
  };
  t.same(await get("/livez"), { code: 200, text: "ok" });
  t.match(await get("/readyz"), { code: 503, text: /\[-\]informer-sync failed: still syncing/ });
  problem = undefined;
  t.same(await get("/readyz"), { code: 200, text: "ok" });
  t.match((await get("/metrics")).text, /things_total\{component="test"\} 2/);
  await t.rejects(startHealthServer({ host: "127.0.0.1", port: server.port, registry }, { platform }), {
    code: "EADDRINUSE",
  });
});

// Regression: `etcdctl check datascale` could not read a labelled metric.
t.test("a registry without a component exports unlabelled metrics, as etcdctl expects", async (t) => {
  t.match(await createRegistry().metrics(), /\nprocess_resident_memory_bytes \d+\n/);
  t.match(await createRegistry("c").metrics(), /\nprocess_resident_memory_bytes\{component="c"\} \d+\n/);
});

t.test("an error is logged with message, stack and cause, under any key", async (t) => {
  const lines: string[] = [];
  const logger = createLogger(
    { component: "c", destination: { write: (line: string) => void lines.push(line) } },
    { platform },
  );
  const cause = Object.assign(new RangeError("inner"), { code: "E_INNER", request: { authorization: "secret" } });
  const error = new Error("outer", { cause });
  const fields = { error, err: error, nested: { all: [new AggregateError([cause], "several")] } };
  logger.child({ first: error }).child({ second: error }).error(fields, "failed");
  const described = {
    type: "Error",
    message: "outer",
    stack: /telemetry\.test\.ts/,
    cause: { type: "RangeError", message: "inner", code: "E_INNER" },
  };
  t.match(JSON.parse(lines[0] ?? ""), {
    first: described,
    second: described,
    error: described,
    err: described,
    nested: { all: [{ errors: [described.cause] }] },
  });
  t.notMatch(lines[0], /secret/);
  t.equal(fields.error, error, "the caller's fields are unchanged");
  cause.cause = error;
  logger.error({ error }, "a cycle of causes ends");
  t.equal(lines.length, 2);
});

t.test("the health port cuts silent and slow clients", async (t) => {
  const options = { host: "127.0.0.1", port: 0, registry: createRegistry(), requestTimeoutMs: 100 };
  const server = await startHealthServer(options, { platform });
  t.teardown(() => server.close());
  for (const sent of ["", "GET /livez HTTP/1.1\r\n"]) {
    const socket = connect(server.port, "127.0.0.1");
    socket.write(sent);
    t.match(Buffer.concat((await socket.toArray()) as Buffer[]).toString(), /^HTTP\/1.1 408 /);
  }
});

t.test("the event loop gauges show a stall once", async (t) => {
  const registry = createRegistry();
  const maxSeconds = async () => Number(/^nodejs_eventloop_lag_max_seconds (\S+)/m.exec(await registry.metrics())?.[1]);
  const turn = () => new Promise((resolve) => setTimeout(resolve, 1));
  await turn();
  await turn();
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 100);
  await turn();
  await turn();
  t.ok((await maxSeconds()) >= 0.09);
  t.equal(await maxSeconds(), 0, "a scrape resets them");
});
