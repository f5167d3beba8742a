// A member that joins, and has heard from no peer.
import { MessageChannel } from "node:worker_threads";
import { connectStore, serveStore, startStoreMember, StoreError } from "@triarch/etcd-server";
import { silentLogger } from "@triarch/telemetry";
import { freePorts } from "@triarch/test-support";
import t from "tap";
import { systemPlatform as platform } from "@triarch/platform";
import { connectEtcd } from "../src/index.ts";
import { openPlainPort } from "./plain-port.ts";

const peerPorts = await freePorts(2);
const store = await startStoreMember(platform, {
  name: "m1",
  dataDir: t.testdir({}),
  clusterToken: "test",
  join: true,
  clusterId: 1n,
  initialMembers: peerPorts.map((port, i) => ({
    name: `m${i + 1}`,
    id: BigInt(i + 1),
    peerUrls: [`http://127.0.0.1:${port}`],
  })),
  listenPeer: { host: "127.0.0.1", port: peerPorts[0] ?? 0 },
  logger: silentLogger,
  onFatal: (error) => t.error(error),
});
const port = await openPlainPort(store);
const client = connectEtcd({ url: port.url }, { platform });
t.teardown(() => Promise.all([client.close(), port.close()]));
const noState = { code: 14, message: /joining/ };

t.test("the gateway serves nothing", async (t) => {
  const key = "AA==";
  const requests = {
    "kv/range": { key, serializable: true },
    "kv/txn": { success: [{ request_range: { key, serializable: true } }] },
    "kv/put": { key },
    watch: { create_request: { key } },
    "lease/leases": {},
    "lease/timetolive": { ID: 1 },
    "maintenance/hash": {},
    "maintenance/snapshot": {},
    "maintenance/alarm": {},
    "cluster/member/list": {},
    "auth/status": {},
    "auth/user/list": {},
    "auth/authenticate": { name: "root", password: "secret" },
  };
  for (const [path, body] of Object.entries(requests)) {
    const response = await fetch(`${port.url}/v3/${path}`, { method: "POST", body: JSON.stringify(body) });
    t.match(await response.json(), noState, path);
  }
});

t.test("gRPC and the bridge serve nothing", async (t) => {
  await t.rejects(client.range({ key: new Uint8Array(1), serializable: true }), noState);
  await t.rejects(client.hashKv(0), noState);
  await t.rejects(client.snapshot()[Symbol.asyncIterator]().next(), noState);
  const { port1, port2 } = new MessageChannel();
  serveStore(port1, store.server);
  const bridge = connectStore(port2);
  t.teardown(() => bridge.close());
  await t.rejects(bridge.list("/", { serializable: true }), new StoreError({ code: "noLeader" }));
  const ended = new Promise((onEnd) => {
    bridge.watch("/", 0, { onEvents: () => t.fail("events"), onProgress: () => t.fail("progress"), onEnd });
  });
  t.same(await ended, { code: "noLeader" });
});

t.test("status and health give the reason, and the member is live", async (t) => {
  t.match((await client.status()).errors, [/joining/]);
  for (const path of ["/health", "/health?serializable=true", "/readyz"]) {
    const response = await fetch(port.url + path);
    t.match([response.status, await response.text()], [503, /joining/], path);
  }
  t.equal((await fetch(`${port.url}/livez`)).status, 200);
  t.equal((await fetch(`${port.url}/metrics`)).status, 200);
});
