// Joins through several servers at once, over an API whose requests complete in a seeded random order.
import t from "tap";
import { cloudTaintKey, type Secret } from "@triarch/apimachinery";
import { isHostRemoved } from "@triarch/auth";
import { seededRng } from "@triarch/base";
import { typedClient, type HttpRequest } from "@triarch/client";
import { systemPlatform } from "@triarch/platform";
import { HostRegistry } from "../../src/enrollment/host-registry.ts";
import { Reservations, type Claim } from "../../src/enrollment/reservations.ts";

const url = "https://192.0.2.1:2380";
const cluster = { settings: {}, servers: [{ name: "s1", apiUrl: url, etcdUrl: url, peerUrl: url }] };

/** Secrets with conditional writes, and no Nodes. `failAt` loses that request, as a crash of the server would. */
function memoryApi(seed: number, failAt = -1) {
  const conflict = { kind: "Status", message: "conflict" };
  const rng = seededRng(seed);
  const secrets = new Map<string, Secret>();
  let [revision, requests] = [0, 0];
  const call = async (path: string, method: string, body: Secret | undefined) => {
    for (let turns = rng.int(30); turns > 0; turns--) await Promise.resolve();
    if (requests++ === failAt) throw new Error("crashed");
    const { pathname, searchParams } = new URL(path, "https://api.test");
    const name = body?.metadata?.name ?? pathname.split("/secrets/")[1];
    if (pathname.includes("/nodes/")) return undefined;
    if (name === undefined) {
      const [key = "", value] = (searchParams.get("labelSelector") ?? "").split("=");
      const labelOf = (secret: Secret) => secret.metadata?.labels?.[key];
      return {
        metadata: {},
        items: [...secrets.values()].filter(
          (secret) => labelOf(secret) && labelOf(secret) === (value ?? labelOf(secret)),
        ),
      };
    }
    if (method === "DELETE") return secrets.delete(name);
    if (body === undefined) return secrets.get(name);
    if (body.metadata?.resourceVersion !== secrets.get(name)?.metadata?.resourceVersion) return conflict;
    return secrets.set(name, { ...body, metadata: { ...body.metadata, resourceVersion: String(++revision) } });
  };
  const request = async ({ path, method, body }: HttpRequest) => {
    const result = await call(path, method, typeof body === "string" ? (JSON.parse(body) as Secret) : undefined);
    const statusCode = result === undefined ? 404 : result === conflict ? 409 : 200;
    return { statusCode, headers: {}, body: Buffer.from(JSON.stringify(result ?? {})), afterUnknownOutcome: false };
  };
  const clock = { nowMs: 1_000_000 };
  const registry = new HostRegistry(
    typedClient(systemPlatform, { request, close: () => Promise.resolve() }, { userAgent: "test" }),
  );
  return { clock, registry, reservations: new Reservations(registry, () => clock.nowMs) };
}

const claim = (name: string, address: string, rest: Partial<Claim> = {}): Claim => ({
  name,
  address,
  role: "agent",
  secretHash: `${name}@${address}`,
  tokenId: "t",
  ...rest,
});

t.test("of simultaneous joins that collide, exactly one is admitted", async (t) => {
  const collisions = {
    address: [1, 2, 3].map((n) => claim(`a${n}`, "192.0.2.20")),
    name: [1, 2, 3].map((n) => claim("a", `192.0.2.2${n}`)),
    wildcard: [
      claim("a.k8s.test", "192.0.2.21"),
      claim("s2", "192.0.2.2", { role: "server", apiNames: ["*.k8s.test"] }),
    ],
  };
  for (const [kind, claims] of Object.entries(collisions)) {
    const admitted = new Set<number>();
    for (let seed = 0; seed < 300; seed++) {
      const { reservations } = memoryApi(seed);
      const results = await Promise.allSettled(claims.map((each) => reservations.reserve(each, cluster)));
      admitted.add(results.filter(({ status }) => status === "fulfilled").length);
    }
    t.strictSame([...admitted], [1], kind);
  }
});

t.test("simultaneous joins that do not collide are all admitted, and leave no join in flight", async (t) => {
  const { reservations, registry } = memoryApi(1);
  await Promise.all([1, 2, 3].map((n) => reservations.reserve(claim(`a${n}`, `192.0.2.2${n}`), cluster)));
  t.equal((await registry.list()).length, 3);
  t.strictSame((await registry.joins()).joins, []);
});

t.test("a join that is interrupted at any request can be repeated, and otherwise expires", async (t) => {
  const first = claim("a1", "192.0.2.20");
  for (let failAt = 0; failAt < 10; failAt++) {
    const repeated = memoryApi(1, failAt);
    await t.rejects(repeated.reservations.reserve(first, cluster), /crashed/);
    await t.resolves(repeated.reservations.reserve(first, cluster));
    for (const jumpMs of [121_000, -121_000]) {
      const { reservations, registry, clock } = memoryApi(1, failAt);
      await t.rejects(reservations.reserve(first, cluster), /crashed/);
      clock.nowMs += jumpMs;
      await t.resolves(reservations.reserve(claim("a2", first.address), cluster));
      const record = await registry.get("a1");
      t.ok(record === undefined || isHostRemoved(record, "any"), "the first host cannot register later");
    }
  }
});

t.test("an aborted join does not erase the removal of the name's previous host", async (t) => {
  const { reservations, registry } = memoryApi(1);
  await registry.put({ name: "a1", role: "agent", address: "192.0.2.20", secretHash: "previous" });
  await reservations.reserve(claim("a1", "192.0.2.21"), cluster);
  await reservations.release((await registry.get("a1"))!);
  t.equal(isHostRemoved((await registry.get("a1"))!, undefined), true);
});

t.test("an aborted join keeps a Node with an administrator's taint, but not one with the cloud's", async (t) => {
  const { reservations, registry } = memoryApi(1);
  const deleted: unknown[] = [];
  registry.deleteNode = async ({ metadata }) => void deleted.push(metadata?.name);
  for (const [name, key] of Object.entries({ a1: "quarantine", a2: cloudTaintKey })) {
    registry.node = async () => ({ metadata: { name }, spec: { taints: [{ key, effect: "NoSchedule" }] } });
    await registry.put({ name, role: "agent", address: "192.0.2.20", secretHash: name });
    await reservations.release((await registry.get(name))!);
  }
  t.strictSame(deleted, ["a2"]);
});

/** Members a0, a1 and so on, at 192.0.2.20 and up. */
async function members(seed: number, count: number) {
  const { reservations, registry, clock } = memoryApi(seed);
  registry.node = async (name) => ({ metadata: { name } });
  const numbers = Array.from({ length: count }, (_, n) => n);
  for (const n of numbers) await registry.put(claim(`a${n}`, `192.0.2.2${n}`));
  const move = async (n: number, to: number) =>
    reservations.move((await registry.get(`a${n}`))!, `192.0.2.2${to}`, cluster);
  return { registry, clock, numbers, move };
}

t.test("members that pass their addresses around in a circle all move at their second attempt", async (t) => {
  for (let seed = 0; seed < 30; seed++) {
    const { registry, numbers, move } = await members(seed, 2 + (seed % 3));
    const next = (n: number) => (n + 1) % numbers.length;
    await Promise.allSettled(numbers.map((n) => move(n, next(n))));
    await Promise.all(numbers.map((n) => move(n, next(n))));
    t.strictSame(
      (await registry.list()).map(({ address, leftAddressAtMs }) => [address, leftAddressAtMs]),
      numbers.map((n) => [`192.0.2.2${next(n)}`, undefined]),
    );
  }
});

t.test("an address changes hands only on its owner's recent word", async (t) => {
  const { clock, move } = await members(1, 3);
  const waitsFor = (name: string) => ({
    message: `in use by node ${name}`,
    failure: { code: "unavailable" },
    remedy: `kubectl delete node ${name}`,
  });
  await t.rejects(move(0, 1), waitsFor("a1"));
  clock.nowMs += 121_000;
  await t.rejects(move(2, 0), waitsFor("a0"), "a0 may be back at its address");
  await t.rejects(move(0, 1), waitsFor("a1"), "however long a1 is silent");
  await t.resolves(move(2, 0));
  await t.rejects(move(0, 0), waitsFor("a2"), "a0 cannot return");
});
