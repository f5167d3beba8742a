// What a client sees of each injected fault, which requests can get one, and that a cluster cannot.
import t from "tap";
import { objectAt, textAt } from "@triarch/apimachinery";
import { systemPlatform } from "@triarch/platform";
import { waitFor } from "@triarch/test-support";
import type { FaultableWrite, FaultSource, WriteFault } from "../src/index.ts";
import { serverConfig } from "../src/server/config-schema.ts";
import { type ServerOptions, startServer } from "../src/server/server.ts";
import { singleMember } from "../src/server/standalone.ts";
import { configMap, startTestServer } from "./support/test-server.ts";

const maps = "/api/v1/namespaces/default/configmaps";
const next: WriteFault[] = [];
const writes: FaultableWrite[] = [];
const watches = new Set<() => void>();
const faults: FaultSource = {
  covers: ({ userAgent }) => userAgent !== "exempt",
  faultOf: async (write) => {
    writes.push(write);
    return next.shift();
  },
  onExpiry: (expire) => {
    watches.add(expire);
    return () => watches.delete(expire);
  },
};
const server = await startTestServer({ test: { faults } });
t.teardown(() => server.close());
const { call } = server;

t.test("a write of unknown outcome gets 504, which clients do not retry by themselves", async (t) => {
  next.push("timeoutAfterWrite", "timeoutBeforeWrite");
  for (const [name, codeOfGet] of [
    ["executed", 200],
    ["dropped", 404],
  ] as const) {
    const response = await call("POST", maps, configMap(name));
    t.match(response, { statusCode: 504, body: { reason: "Timeout" } });
    t.equal(response.headers["retry-after"], undefined);
    t.equal((await call("GET", `${maps}/${name}`)).statusCode, codeOfGet);
  }
});

t.test("a conflict changes nothing, and only writes with a resourceVersion are conditional", async (t) => {
  const { body: created } = await call("POST", maps, configMap("a"));
  next.push("conflict");
  writes.length = 0;
  t.match(await call("PUT", `${maps}/a`, { ...created, data: {} }), { statusCode: 409, body: { reason: "Conflict" } });
  t.strictSame((await call("GET", `${maps}/a`)).body, created);
  const merge = { "content-type": "application/merge-patch+json" };
  const resourceVersion = textAt(objectAt(created, "metadata"), "resourceVersion");
  await call("PATCH", `${maps}/a`, { metadata: { resourceVersion } }, merge);
  await call("PATCH", `${maps}/a`, { data: {} }, merge);
  await call("PUT", `${maps}/a`, configMap("a"));
  t.equal((await call("PUT", `${maps}/a`, "{")).statusCode, 400);
  t.strictSame(writes[0], { verb: "update", resource: "configmaps", object: "default/a", isConditional: true });
  t.strictSame(
    writes.map(({ isConditional }) => isConditional),
    [true, true, false, false, false],
  );
});

t.test("reads, dry runs, reviews and forbidden or exempt writes get no fault", async (t) => {
  writes.length = 0;
  await call("GET", maps);
  await call("POST", `${maps}?dryRun=All`, configMap("dry"));
  await call("POST", "/apis/authentication.k8s.io/v1/selfsubjectreviews", {});
  await call("POST", maps, configMap("exempt"), { "user-agent": "exempt" });
  t.equal((await server.anonymous()("POST", maps, configMap("anonymous"))).statusCode, 403);
  t.strictSame(writes, []);
});

t.test("an expired watch ends with 410", async (t) => {
  const watch = call("GET", `${maps}?watch=1`);
  await waitFor(async () => watches.size === 1, { what: "the watch is open" });
  for (const expire of watches) expire();
  const last = (await watch).text.trim().split("\n").at(-1) ?? "";
  t.match(JSON.parse(last), { type: "ERROR", object: { code: 410, reason: "Expired" } });
  t.equal(watches.size, 0);
});

t.test("a cluster's server cannot have faults", async (t) => {
  t.notOk("test" in serverConfig.shape, "its configuration has no such key");
  const options: ServerOptions = {
    ...singleMember("/nonexistent"),
    listen: [{ host: "127.0.0.1", port: 0 }],
    tls: { certificatePem: "", keyPem: "", clientCaPem: undefined },
    advertise: undefined,
    tokens: [],
    kubeletClient: undefined,
    serviceCidr: "10.96.0.0/16",
    logLevels: "silent",
    test: { faults },
  };
  const peer = { ...options.peer, tls: { ca: "", cert: "", key: "" } };
  for (const ofCluster of [{ peer }, { listen: [{ host: "0.0.0.0", port: 0 }] }]) {
    const starting = startServer(systemPlatform, { ...options, ...ofCluster }, new URL("file:///nonexistent"));
    await t.rejects(starting, /only into a test's server/);
  }
});
