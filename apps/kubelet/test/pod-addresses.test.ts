// Which addresses a new sandbox may get. libs/network/cni checks that the real host-local skips a withheld one.
import t from "tap";
import type { Pod } from "@triarch/apimachinery";
import type { SandboxConfig } from "@triarch/cri";
import type { Informer } from "@triarch/client";
import { FakeClock } from "@triarch/test-support";
import { PodAddresses } from "../src/pods/pod-addresses.ts";

type Listener = Parameters<Informer<Pod>["onChange"]>[0];

const podAt = (uid: string, podIP: string, ready = "True"): Pod => ({
  metadata: { uid },
  status: { phase: "Running", podIP, conditions: [{ type: "Ready", status: ready }] },
});

/** A network that hands out the first free address of `range`. */
async function setUp(range: readonly string[], { dead = [] as string[], isBuiltIn = true } = {}) {
  const clock = new FakeClock();
  const network = { used: new Set(dead), withheld: new Set<string>(), created: 0, beforeAdd: (): void => undefined };
  const runtime = {
    async createSandbox({ pod }: SandboxConfig) {
      network.beforeAdd();
      const ip = range.find((address) => !network.used.has(address) && !network.withheld.has(address));
      if (ip === undefined) throw new Error("failed to allocate for range 0: no IP addresses available in range set");
      network.used.add(ip);
      network.created += 1;
      return { id: ip, pod, ip, attempt: 0, createdAtMs: 0, ready: true };
    },
    removeSandbox: async (id: string) => void network.used.delete(id),
  };
  const reservations = {
    list: async () => [...network.used, ...network.withheld],
    withhold: async (wanted: ReadonlySet<string>) =>
      void (network.withheld = new Set([...wanted].filter((ip) => !network.used.has(ip)))),
  };
  const options = { runtime, reservations: isBuiltIn ? reservations : undefined, logger: { warn: () => undefined } };
  const addresses = new PodAddresses({ clock, timers: clock }, options);
  await addresses.start();
  let listener: Listener = () => undefined;
  return {
    clock,
    network,
    list(...pods: Pod[]) {
      const onChange = (added: Listener) => ((listener = added), () => undefined);
      addresses.follow({ onChange });
      for (const object of pods) listener({ type: "added", object });
    },
    emit: (event: Parameters<Listener>[0]) => listener(event),
    async create(uid: string) {
      const config = { pod: { uid, namespace: "a", name: uid }, hostNetwork: false } as SandboxConfig;
      return (await addresses.createSandbox(config, new AbortController().signal)).ip;
    },
  };
}

t.test("after a rebuild, no pod gets an address that the API shows for another", async (t) => {
  const node = await setUp([".2", ".3", ".4", ".5"]);
  node.list(podAt("a", ".3"), podAt("b", ".2"));
  t.same(await Promise.all([node.create("a"), node.create("b")]), [".4", ".5"]);
  t.equal(node.network.created, 2, "and no sandbox is made twice");
});

t.test("an address stays withheld for a minute after the API has dropped it", async (t) => {
  const node = await setUp([".2", ".3", ".4"]);
  node.list(podAt("a", ".2"));
  node.emit({ type: "deleted", object: podAt("a", ".2") });
  await node.clock.pass(59_000);
  t.equal(await node.create("b"), ".3");
  await node.clock.pass(11_000);
  t.same([...node.network.withheld], [], "the sweep frees it");
  t.equal(await node.create("c"), ".2");
});

t.test("after a reboot without the API, a static pod gets none of the former addresses", async (t) => {
  const node = await setUp([".2", ".3", ".4"], { dead: [".2"] });
  await node.clock.pass(600_000);
  // The runtime releases a dead sandbox's address just before it attaches the first pod.
  node.network.beforeAdd = () => void (node.network.created === 0 && node.network.used.delete(".2"));
  t.equal(await node.create("static"), ".3");
  t.same([...node.network.used], [".3"], "the sandbox that had got one is removed");
});

t.test("in a full range, each pod gets its own address back", async (t) => {
  const node = await setUp([".2", ".3", ".4"], { dead: [".2", ".3", ".4"] });
  node.network.used.clear();
  node.list(podAt("a", ".4"), podAt("b", ".3"), podAt("c", ".2"));
  t.same(await Promise.all(["a", "b", "c"].map((uid) => node.create(uid))), [".4", ".3", ".2"]);
  node.network.used.delete(".2");
  node.emit({ type: "deleted", object: podAt("c", ".2") });
  await t.rejects(node.create("d"), /no IP addresses available/);
  await node.clock.pass(5_000);
  t.equal(await node.create("d"), ".2", "and a freed one is withheld only briefly");
});

t.test("with a third-party network, a pod waits until the former holder is out of its Services", async (t) => {
  const node = await setUp([".2"], { isBuiltIn: false });
  node.list(podAt("a", ".2"));
  let ip: string | undefined;
  const created = node.create("b").then((address) => (ip = address));
  await node.clock.pass(20_000);
  node.emit({ type: "updated", previous: podAt("a", ".2"), object: podAt("a", ".2", "False") });
  await node.clock.pass(4_000);
  t.equal(ip, undefined);
  await node.clock.pass(2_000);
  t.equal(await created, ".2");
});
