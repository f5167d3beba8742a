// `Fairness` alone, on a fake clock: seats are released for every outcome of a request, and our components' requests
// match the right flow schemas.
import t from "tap";
import type { RequestAttributes, UserInfo } from "@triarch/auth";
import { createRegistry } from "@triarch/telemetry";
import { FakeClock } from "@triarch/test-support";
import { configurationOf } from "../src/flow-control/built-in-configuration.ts";
import { Fairness, type FairRequest } from "../src/flow-control/fairness.ts";
import { waitLimitMs } from "../src/flow-control/request-limits.ts";
import { corrected, planRepair } from "../src/flow-control/repair-plan.ts";
import { flowSchemas } from "../src/bootstrap/flow-control.ts";
import { type ApiResponse, jsonResponse, type StreamSink, textResponse } from "../src/request/response.ts";

const authenticated = "system:authenticated";
const jane: UserInfo = { name: "jane", uid: "", groups: [authenticated] };
const pods: RequestAttributes & { readonly kind: "resource" } = {
  kind: "resource",
  verb: "list",
  apiGroup: "",
  resource: "pods",
  subresource: "",
  namespace: "default",
  name: "",
};

function gate(options: { readonly stored?: number; readonly seatsTotal?: number } = {}) {
  const clock = new FakeClock();
  const { stored = 0, seatsTotal = 12 } = options;
  const store = { count: () => stored };
  const fairness = new Fairness({
    store,
    clock,
    timers: clock,
    metrics: createRegistry(),
    seatsTotal,
    hashSeed: 1,
  });
  const level = (name: string) => {
    const found = fairness.controller.levels().find((level) => level.name === name);
    if (found === undefined) throw new Error(`no level ${name}`);
    return found.queues;
  };
  return { clock, fairness, level };
}

function fairRequest(more: Partial<FairRequest> = {}): FairRequest & { readonly over: AbortController } {
  const over = new AbortController();
  const query = new URLSearchParams();
  return { user: jane, attributes: pods, version: "v1", query, bodyBytes: 0, signal: () => over.signal, over, ...more };
}

const ok = async (): Promise<ApiResponse> => jsonResponse({});

t.test("a seat is released after a response, a failure or an upgrade", async (t) => {
  const { fairness, level } = gate();
  const responses = [
    ok,
    async () => textResponse("no", 500),
    async (): Promise<ApiResponse> => ({
      kind: "upgrade",
      rawHeaders: [],
      run: () => undefined,
      abandon: () => undefined,
    }),
  ];
  for (const reply of responses) {
    let during = 0;
    await fairness.run(fairRequest(), async () => {
      during = level("global-default").seatsInUse;
      return reply();
    });
    t.equal(during, 1);
    t.equal(level("global-default").seatsInUse, 0);
  }
  await t.rejects(
    fairness.run(fairRequest(), () => Promise.reject(new Error("broken"))),
    /broken/,
  );
  t.equal(level("global-default").seatsInUse, 0);
  fairness.close();
});

t.test("a long list keeps its seats until it is sent or its client disconnects", async (t) => {
  const { fairness, level, clock } = gate({ stored: 900, seatsTotal: 600 });
  const parted = async (): Promise<ApiResponse> => ({
    kind: "document",
    statusCode: 200,
    contentType: "",
    body: { parts: () => [] },
  });
  const request = fairRequest();
  await fairness.run(request, parted);
  t.ok(level("global-default").seatsInUse > 1, "as many as it has objects for");
  request.over.abort();
  t.equal(level("global-default").seatsInUse, 0);
  const gone = fairRequest();
  gone.over.abort();
  await fairness.run(gone, parted);
  t.equal(level("global-default").seatsInUse, 0, "the client had gone before");
  await fairness.run(fairRequest(), parted);
  await fairness.run(fairRequest({ attributes: { ...pods, verb: "watch" } }), async () => ({
    kind: "stream",
    contentType: "",
    run: () => undefined,
  }));
  clock.advance(59_999);
  t.ok(level("global-default").seatsInUse > 1);
  clock.advance(1);
  t.equal(
    level("global-default").seatsInUse,
    0,
    "clients that do not read block no other client for more than a minute",
  );
  fairness.close();
});

t.test("a watch keeps its seat until it is initialized or abandoned", async (t) => {
  const { fairness, level } = gate();
  const attributes = { ...pods, verb: "watch" };
  let started: (() => void) | undefined;
  const stream = async (): Promise<ApiResponse> => ({
    kind: "stream",
    contentType: "",
    run: (sink) => (started = sink.onStarted),
  });
  const request = fairRequest({ attributes });
  const reply = await fairness.run(request, stream);
  t.equal(level("global-default").seatsInUse, 1);
  t.equal(reply.kind, "stream");
  if (reply.kind === "stream") reply.run({} as StreamSink);
  t.equal(level("global-default").seatsInUse, 1, "the first events are on their way");
  started?.();
  started?.();
  t.equal(level("global-default").seatsInUse, 0);
  request.over.abort();
  const neverRun = fairRequest({ attributes });
  await fairness.run(neverRun, stream);
  neverRun.over.abort();
  t.equal(level("global-default").seatsInUse, 0);
  const failing = await fairness.run(fairRequest({ attributes }), async () => textResponse("too many", 429));
  t.equal(failing.kind, "document");
  t.equal(level("global-default").seatsInUse, 0);
  fairness.close();
});

t.test("a write with many watchers keeps seats while they are notified", async (t) => {
  const { fairness, level, clock } = gate({ seatsTotal: 600 });
  const stream = async (): Promise<ApiResponse> => ({ kind: "stream", contentType: "", run: () => undefined });
  const watches = Array.from({ length: 30 }, () =>
    fairRequest({ attributes: { ...pods, verb: "watch", namespace: "" } }),
  );
  for (const watch of watches) await fairness.run(watch, stream);
  t.equal(level("global-default").seatsInUse, 30);
  const nodes = fairRequest({
    attributes: { ...pods, verb: "watch", namespace: "" },
    query: new URLSearchParams("fieldSelector=spec.nodeName%3Dn1"),
  });
  await fairness.run(nodes, stream);
  const update = { ...pods, verb: "update", name: "a" };
  const before = level("global-default").seatsInUse;
  await fairness.run(fairRequest({ attributes: update }), ok);
  t.equal(level("global-default").seatsInUse, before + 3, "a seat for ten of those who watch");
  clock.advance(5);
  t.equal(level("global-default").seatsInUse, before);
  await fairness.run(fairRequest({ attributes: { ...update, subresource: "token" } }), ok);
  await fairness.run(fairRequest({ attributes: { ...update, resource: "secrets" } }), ok);
  for (const watch of watches) watch.over.abort();
  await fairness.run(fairRequest({ attributes: update }), ok);
  t.equal(level("global-default").seatsInUse, 1, "only the node's requests are left");
  fairness.close();
  t.equal(clock.pendingTimers, 0);
});

t.test("long-running requests take no seat", async (t) => {
  const { fairness, level } = gate();
  for (const subresource of ["exec", "attach", "portforward", "log", "proxy"]) {
    const reply = await fairness.run(
      fairRequest({ attributes: { ...pods, verb: "get", name: "a", subresource } }),
      async () => {
        t.equal(level("global-default").seatsInUse, 0);
        return ok();
      },
    );
    t.equal(reply.kind === "document" && reply.headers, undefined);
  }
  fairness.close();
});

t.test("queued requests are dispatched in order, time out, or are cancelled", async (t) => {
  const { fairness, level, clock } = gate({ seatsTotal: 12 });
  const held = Promise.withResolvers<ApiResponse>();
  const { seatsMax } = level("global-default").rules;
  const first = Array.from({ length: seatsMax }, () => fairness.run(fairRequest(), () => held.promise));
  const [patient, late, gone] = [
    fairRequest(),
    fairRequest({ query: new URLSearchParams("timeout=8s") }),
    fairRequest(),
  ];
  const [patientResult, lateResult, goneResult] = [patient, late, gone].map((item) => fairness.run(item, ok));
  t.equal(level("global-default").waiting, 3);
  clock.advance(1_999);
  t.equal(level("global-default").waiting, 3);
  clock.advance(1);
  t.match(await lateResult, { statusCode: 429, headers: { "retry-after": "1" } });
  gone.over.abort();
  t.match(await goneResult, { statusCode: 429 });
  held.resolve(jsonResponse({}));
  await Promise.all(first);
  t.match(await patientResult, { statusCode: 200 });
  t.equal(level("global-default").isIdle, true);
  fairness.close();
  t.equal(clock.pendingTimers, 0, "no timer is left");
});

t.test("the queue wait is a quarter of the request timeout, at most 15 s", async (t) => {
  for (const [timeout, ms] of [
    ["", 15_000],
    ["20s", 5_000],
    ["1h", 15_000],
    ["junk", 15_000],
    ["100ms", 25],
  ] as const) {
    t.equal(waitLimitMs(new URLSearchParams(timeout === "" ? {} : { timeout })), ms, timeout);
  }
});

t.test("cluster components are isolated from a flood of tenant lists", async (t) => {
  const { fairness } = gate();
  const node = { name: "system:node:n1", groups: ["system:nodes", authenticated] };
  const account = (namespace: string): Omit<UserInfo, "uid"> => ({
    name: `system:serviceaccount:${namespace}:x`,
    groups: ["system:serviceaccounts", `system:serviceaccounts:${namespace}`, authenticated],
  });
  const user = (name: string, ...groups: string[]): Omit<UserInfo, "uid"> => ({
    name,
    groups: [...groups, authenticated],
  });
  const lease = {
    ...pods,
    verb: "update",
    apiGroup: "coordination.k8s.io",
    resource: "leases",
    namespace: "kube-system",
    name: "l",
  };
  const cases: readonly (readonly [Omit<UserInfo, "uid">, RequestAttributes, schema: string, level: string])[] = [
    [user("admin", "system:masters"), pods, "exempt", "exempt"],
    [user("system:apiserver", "system:masters"), lease, "exempt", "exempt"],
    [node, { ...lease, namespace: "kube-node-lease" }, "system-node-high", "node-high"],
    [
      node,
      { ...pods, verb: "patch", resource: "nodes", subresource: "status", namespace: "", name: "n1" },
      "system-node-high",
      "node-high",
    ],
    [node, { ...pods, verb: "patch", subresource: "status", name: "a" }, "system-nodes", "system"],
    [node, { ...pods, namespace: "" }, "system-nodes", "system"],
    [user("system:kube-scheduler"), lease, "system-leader-election", "leader-election"],
    [user("system:kube-controller-manager"), lease, "system-leader-election", "leader-election"],
    [user("system:kube-scheduler"), pods, "kube-scheduler", "workload-high"],
    [user("system:kube-controller-manager"), pods, "kube-controller-manager", "workload-high"],
    [account("kube-system"), pods, "kube-system-service-accounts", "workload-high"],
    [account("shop"), pods, "service-accounts", "workload-low"],
    [user("system:kube-proxy"), { ...pods, resource: "services" }, "global-default", "global-default"],
    [user("jane"), pods, "global-default", "global-default"],
    [
      { name: "system:anonymous", groups: ["system:unauthenticated"] },
      { kind: "path", verb: "get", path: "/readyz" },
      "probes",
      "exempt",
    ],
    [
      { name: "system:anonymous", groups: ["system:unauthenticated"] },
      { kind: "path", verb: "get", path: "/version" },
      "global-default",
      "global-default",
    ],
    [{ name: "odd", groups: [] }, pods, "catch-all", "catch-all"],
  ];
  for (const [who, attributes, schema, level] of cases) {
    const found = fairness.controller.classify(who, attributes);
    t.same([found.config.name, found.level.name], [schema, level], `${who.name} ${JSON.stringify(attributes)}`);
  }
  fairness.close();
});

t.test("the mandatory configuration applies without stored objects", async (t) => {
  const { schemas, levels } = configurationOf([], []);
  t.same(schemas.map(({ name }) => name).sort(), ["catch-all", "exempt"]);
  t.same(levels.map(({ name }) => name).sort(), ["catch-all", "exempt"]);
});

t.test("which built-in specs are restored", async (t) => {
  const [exempt, probes] = flowSchemas();
  t.ok(exempt !== undefined && probes !== undefined);
  if (exempt === undefined || probes === undefined) return;
  const name = (object: object): string => (object as { readonly metadata: { readonly name: string } }).metadata.name;
  const stored = (object: object, metadata: object, spec: object): never =>
    ({ metadata: { name: name(object), ...metadata }, spec }) as never;
  const says = (value: string): object => ({ annotations: { "apf.kubernetes.io/autoupdate-spec": value } });
  const other = { matchingPrecedence: 77 };
  const same = probes["spec"] as object;
  const of = (builtIn: never, found: never): readonly string[] => planRepair([builtIn], [found]).drifted;
  t.equal(planRepair([exempt, probes], [stored(exempt, says("true"), exempt["spec"] as object)]).isMissing, true);
  t.same(of(exempt as never, stored(exempt, says("false"), other)), ["exempt"], "mandatory");
  t.same(of(probes as never, stored(probes, says("true"), other)), ["probes"]);
  t.same(of(probes as never, stored(probes, says("true"), same)), []);
  t.same(of(probes as never, stored(probes, says("false"), other)), []);
  const untouched = stored(probes, { generation: 1 }, other);
  t.same(of(probes as never, untouched), ["probes"], "it was not changed");
  t.match(corrected(probes, untouched), { spec: same, metadata: says("true") });
  t.match(corrected(probes, stored(probes, { generation: 2 }, other)), { spec: other, metadata: says("false") });
});

t.test("a late event loop lowers the seats of a busy level, until the loop is on time again", async (t) => {
  const { clock, fairness, level } = gate({ seatsTotal: 6_000 });
  const queues = level("global-default");
  const running: (() => void)[] = [];
  const start = (count: number): void => {
    const serve = () => new Promise<ApiResponse>((resolve) => running.push(() => resolve(jsonResponse({}))));
    for (let i = 0; i < count; i++) void fairness.run(fairRequest(), serve);
  };
  const finishRunning = async (): Promise<void> => {
    for (const finish of running.splice(0)) finish();
    await new Promise((resolve) => setImmediate(resolve));
  };
  const idleTimers = clock.pendingTimers;
  start(200);
  clock.advance(100);
  t.equal(queues.seatsInUse, 200, "requests that only wait are not limited");
  for (let period = 0; period < 5; period++) {
    clock.stall(400);
    clock.runNext();
  }
  start(100);
  await finishRunning();
  t.strictSame([queues.seatsInUse, queues.waiting], [24, 76]);
  for (let period = 0; period < 60; period++) clock.advance(100);
  t.strictSame([queues.seatsInUse, queues.waiting], [100, 0]);
  while (queues.seatsInUse > 0) await finishRunning();
  clock.advance(100);
  t.equal(clock.pendingTimers, idleTimers, "an idle server does not measure");
});
