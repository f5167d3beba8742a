// The shared reserve behind resource storage, on a store that is at its quota and never compacts by itself.
import type { JsonObject } from "@triarch/apimachinery";
import { memoryStore, StoreError, type StoreClient } from "@triarch/etcd-server";
import { FakeClock } from "@triarch/test-support";
import t, { type Test } from "tap";
import { systemPlatform as platform } from "@triarch/platform";
import { openResourceStore, StorageError, type ResourceStore } from "../src/index.ts";
import { historyPeriodMs } from "../src/shared-reserve.ts";
import { configMap, configMaps, pods, testFields } from "./storage-fixture.ts";

const reserveBytes = 1_000_000;
const podBytes = 10_000;
const writesMax = (2 * reserveBytes) / podBytes;

class FullStore {
  readonly clock = new FakeClock();
  isFull = true;
  usedBytes = 0;
  readonly #store = memoryStore({ clock: this.clock });

  server(t: Test): ResourceStore {
    const put: StoreClient["put"] = async (request) => {
      const { reserve, marginBytes = 0, value } = request;
      const fits = reserve === "shared" && this.usedBytes + value.length + marginBytes < reserveBytes;
      if (this.isFull && !fits) throw new StoreError({ code: "spaceExceeded" });
      this.usedBytes += value.length;
      return this.#store.put(request);
    };
    const store = new Proxy(this.#store, {
      get: (target, name) => {
        const member: unknown = name === "put" ? put : Reflect.get(target, name);
        return typeof member === "function" ? (member.bind(target) as unknown) : member;
      },
    });
    const resources = openResourceStore({ store, fieldsOf: testFields, clock: this.clock }, { platform });
    t.teardown(() => resources.close());
    return resources;
  }
}

let serial = 0;
function podOf(namespace: string, name: string): JsonObject {
  const metadata = { namespace, name, ownerReferences: [{ controller: true }] };
  return { apiVersion: "v1", kind: "Pod", metadata, status: { message: `${++serial}`.padEnd(podBytes) } };
}

const create = (server: ResourceStore, namespace: string, name = `p${serial}`) =>
  server.create(pods, { namespace, name }, podOf(namespace, name));
const report = (server: ResourceStore, namespace: string, name: string) =>
  server.update(pods, { namespace, name }, () => ({ kind: "put", object: podOf(namespace, name) }));

/** @returns how many succeeded */
async function untilRejected(write: () => Promise<unknown>): Promise<number> {
  for (let count = 0; count < writesMax; count++) {
    try {
      await write();
    } catch (error) {
      if (error instanceof StorageError && /space exceeded/.test(error.message)) return count;
      throw error;
    }
  }
  return writesMax;
}

t.test("a tenant gets a quarter of the reserve, also with concurrent writes", async (t) => {
  const store = new FullStore();
  const server = store.server(t);
  await Promise.allSettled(Array.from({ length: writesMax }, () => create(server, "greedy")));
  await untilRejected(() => create(server, "greedy"));
  t.ok(store.usedBytes > reserveBytes / 5 && store.usedBytes <= reserveBytes / 4, `it has ${store.usedBytes} bytes`);
});

t.test("five tenants on three servers leave room for another's pod", async (t) => {
  const store = new FullStore();
  const servers = [store.server(t), store.server(t), store.server(t)] as const;
  const writers = servers.flatMap((server) => [1, 2, 3, 4, 5].map((n) => () => create(server, `greedy-${n}`)));
  for (let round = 0; round < 20; round++) for (const write of writers) await write().catch(() => undefined);
  for (const write of writers) t.equal(await untilRejected(write), 0);
  await t.resolves(create(servers[0], "victim", "db"));
  await t.resolves(report(servers[1], "victim", "db"));
});

t.test("superseded revisions are refunded after a compaction, and objects only after their deletion", async (t) => {
  const store = new FullStore();
  const server = store.server(t);
  await create(server, "flapping", "db");
  t.ok((await untilRejected(() => report(server, "flapping", "db"))) > 10);
  const names: string[] = [];
  await untilRejected(async () => names.push((await create(server, "growing")).name));
  const compact = (liveBytes: number): void => {
    store.clock.advance(3 * historyPeriodMs);
    store.usedBytes = liveBytes;
  };

  compact(store.usedBytes);
  await t.rejects(create(server, "growing"));
  await t.resolves(report(server, "flapping", "db"));

  for (const name of names) await server.delete(pods, { namespace: "growing", name });
  await t.rejects(create(server, "growing"), "its deleted pods are still history");
  compact(store.usedBytes);
  await t.resolves(create(server, "growing"));
});

t.test("the accounts are reset when the store is below its quota", async (t) => {
  const store = new FullStore();
  const server = store.server(t);
  const first = await untilRejected(() => create(server, "n"));
  store.isFull = false;
  await server.create(configMaps, { namespace: "n", name: "a" }, configMap("n", "a"));
  Object.assign(store, { isFull: true, usedBytes: 0 });
  t.equal(await untilRejected(() => create(server, "n")), first);
});
