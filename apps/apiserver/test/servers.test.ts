// Three servers in this process, each with a real store thread: any of them serves, one may stop.
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import t from "tap";
import { request } from "undici";
import type { JsonObject } from "@triarch/apimachinery";
import { freePorts, waitFor } from "@triarch/test-support";
import { adminToken, startApiServer, type ServerOptions, type RunningApiServer } from "../src/main.ts";
import { configMap, token } from "./support/fixtures.ts";

const maps = "/api/v1/namespaces/default/configmaps";

async function call(server: RunningApiServer, method: "GET" | "POST", path: string, body?: JsonObject) {
  const response = await request(`http://127.0.0.1:${server.addresses[0]?.port}${path}`, {
    method,
    headers: { authorization: `Bearer ${token}`, "content-type": "application/json" },
    ...(body === undefined ? {} : { body: JSON.stringify(body) }),
  });
  return { statusCode: response.statusCode, body: (await response.body.json()) as JsonObject };
}

t.test("three servers", async (t) => {
  const folder = await mkdtemp(join(tmpdir(), "servers-"));
  const peerPorts = await freePorts(3);
  const names = ["m1", "m2", "m3"];
  const initialCluster = names.map((name, i) => ({
    name,
    peerUrl: `http://127.0.0.1:${peerPorts[i]}`,
    clientUrl: undefined,
  }));
  const optionsOf = (name: string, i: number): ServerOptions => ({
    name,
    initialCluster,
    clusterToken: "test",
    dataDir: join(folder, name),
    etcd: undefined,
    logLevels: "silent",
    peer: { listen: { host: "127.0.0.1", port: peerPorts[i] ?? 0 }, tls: undefined },
    listen: [{ host: "127.0.0.1", port: 0 }],
    tls: undefined,
    advertise: undefined,
    kubeletClient: undefined,
    tokens: [adminToken(token)],
    serviceCidr: "10.96.0.0/16",
  });
  const servers = await Promise.all(names.map((name, i) => startApiServer(optionsOf(name, i))));
  const living = new Set(servers);
  t.teardown(async () => {
    await Promise.all([...living].map((server) => server.close()));
    await rm(folder, { recursive: true, force: true });
  });

  for (const [i, server] of servers.entries()) {
    t.equal((await call(server, "POST", maps, configMap(`c${i}`))).statusCode, 201, `a write through m${i + 1}`);
    for (const reader of servers) {
      t.equal((await call(reader, "GET", `${maps}/c${i}`)).statusCode, 200, "is read at once on every server");
    }
  }

  const [first, ...others] = servers as [RunningApiServer, ...RunningApiServer[]];
  living.delete(first);
  await first.close();
  for (const [i, server] of others.entries()) {
    await waitFor(async () => (await call(server, "POST", maps, configMap(`after-${i}`))).statusCode === 201, {
      what: "writes go on",
    });
  }
  const again = await startApiServer(optionsOf("m1", 0));
  living.add(again);
  t.equal((await call(again, "GET", `${maps}/after-1`)).statusCode, 200, "a server that comes back has what it missed");
});
