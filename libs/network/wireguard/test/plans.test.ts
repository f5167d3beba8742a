import * as fc from "fast-check";
import t from "tap";
import { parseWireGuardRecord } from "@triarch/apimachinery";
import { assertDefined } from "@triarch/base";
import { systemPlatform } from "@triarch/platform";
import { parseDump, planDevice } from "../src/device.ts";
import { newPrivateKey, planMesh, planPlainAddresses, planRules, publicKeyOf, type Member } from "../src/index.ts";

const seeded = { seed: 90, numRuns: 200 };
const keyOf = (name: string): string => Buffer.from(name.padEnd(32)).toString("base64");
const member = (name: string, address: string, rest: Partial<Member> = {}): Member => ({
  name,
  address,
  publicKey: keyOf(name),
  port: 51820,
  isLeaving: false,
  podCidrs: [],
  canRelay: false,
  ...rest,
});
const meshOf = (own: Member | undefined, all: readonly Member[]) =>
  planMesh(
    assertDefined(own, "a member"),
    all.filter((other) => other !== own),
  );

t.test("keys are those of RFC 7748", async (t) => {
  const base64 = (hex: string): string => Buffer.from(hex, "hex").toString("base64");
  t.equal(
    publicKeyOf(base64("77076d0a7318a57d3c16c17251b26645df4c2f87ebc0992ab177fba51db92c2a")),
    base64("8520f0098930a754748b7ddcb43ef75a0dbf3a0d26381af4eba4a98eaa9b4e6a"),
  );
  const publicKey = publicKeyOf(newPrivateKey(systemPlatform.random));
  t.equal(parseWireGuardRecord({ address: "192.0.2.1", port: 1, publicKey })?.publicKey, publicKey);
});

t.test("a record that could carry a command, or has two spellings, is rejected", async (t) => {
  const valid = { address: "192.0.2.1", port: 51820, publicKey: keyOf("a"), site: "a", privateAddress: "10.0.0.1" };
  t.ok(parseWireGuardRecord(valid));
  const changes = [
    { address: "192.0.2.1\nEndpoint" },
    { address: "::ffff:192.0.2.1" },
    { privateAddress: "fe80::1%eth0" },
    { privateAddress: undefined },
    { site: "a b" },
    { port: 0 },
    { port: "51820" },
    { directPorts: [1.5] },
    { publicKey: `${keyOf("a").slice(0, 42)}B=` },
    { publicKey: `${keyOf("a")}\n` },
  ];
  for (const change of changes)
    t.equal(parseWireGuardRecord({ ...valid, ...change }), undefined, JSON.stringify(change));
});

t.test("endpoints follow the sites", async (t) => {
  const all = [
    member("s1", "203.0.113.1", { site: "a", privateAddress: "10.0.0.1" }),
    member("near", "203.0.113.2", { site: "a", privateAddress: "10.0.0.2" }),
    member("far", "203.0.113.3", { site: "b", privateAddress: "10.0.0.2" }),
    member("six", "2001:db8::1"),
    member("home", "241.1.2.3"),
  ];
  t.strictSame(
    meshOf(all[0], all).peers.map(({ endpoint }) => endpoint),
    ["10.0.0.2:51820", "203.0.113.3:51820", "[2001:db8::1]:51820", undefined],
  );
});

t.test("agents behind routers agree on a relay, or say that there is none", async (t) => {
  const homes = [member("h1", "241.0.0.1"), member("h2", "241.0.0.2", { podCidrs: ["10.244.2.0/24"] })];
  const servers = ["s3", "s2", "s1"].map((name, i) => member(name, `203.0.113.${i + 1}`, { canRelay: name !== "s1" }));
  for (const own of homes) t.equal(meshOf(own, [...servers, ...homes]).links.at(-1)?.peerKey, keyOf("s2"));
  t.ok(meshOf(homes[0], [...servers, ...homes]).peers[1]?.allowedIps.includes("10.244.2.0/24"));
  t.match(meshOf(homes[0], homes), { links: { length: 0 }, problems: [/h2 is behind a router too/] });
});

t.test("no address has two owners, and a later claim displaces nobody", async (t) => {
  const address = fc.tuple(fc.constantFrom(1, 17, 193, 241), fc.nat(2)).map(([first, last]) => `${first}.0.0.${last}`);
  const claims = fc.array(fc.tuple(address, fc.nat(9), fc.boolean()), { minLength: 1, maxLength: 8 });
  const property = fc.property(claims, (rows) => {
    const [own = member("none", "192.0.2.1"), ...others] = rows.map(([ip, key, canRelay], i) =>
      member(`m${i}`, ip, { publicKey: keyOf(`k${key}`), canRelay: canRelay && !ip.startsWith("241") }),
    );
    const { peers, links } = planMesh(own, others);
    const owned = [...peers.flatMap(({ allowedIps }) => allowedIps), ...peers.map(({ publicKey }) => publicKey)];
    const earlier = planMesh(own, others.slice(0, -1)).links.map((link) => link.member);
    return (
      new Set([...owned, `${own.address}/32`, own.publicKey]).size === owned.length + 2 &&
      earlier.every((kept) => links.some((link) => link.member === kept))
    );
  });
  await t.resolves(fc.assert(property, seeded));
});

t.test("while the setting is on, nothing that peers show brings plain text back", async (t) => {
  const subset = fc.subarray(["a", "b", "c", "d"]);
  const step = fc.record({ hosts: subset, members: subset, leaving: subset, confirmed: subset, shown: fc.boolean() });
  const property = fc.property(fc.array(step, { maxLength: 6 }), (steps) => {
    let plainAddresses: string[] | undefined;
    return steps.every(({ hosts, members, leaving, confirmed, shown }) => {
      const before = plainAddresses ?? hosts;
      plainAddresses = planPlainAddresses({
        plainAddresses,
        hostAddresses: hosts,
        members: members.map((address) => ({ address, isLeaving: leaving.includes(address) })),
        confirmedAddresses: new Set(confirmed),
        isLeaving: false,
        isShownLeaving: shown,
      });
      const expected = before.filter((address) => hosts.includes(address) && !confirmed.includes(address));
      return plainAddresses.join() === expected.join();
    });
  });
  await t.resolves(fc.assert(property, seeded));
});

t.test("a pair leaves the tunnel only when both Hosts show it", async (t) => {
  const view = {
    plainAddresses: [],
    hostAddresses: ["staying", "leaving", "without key"],
    members: [
      { address: "staying", isLeaving: false },
      { address: "leaving", isLeaving: true },
    ],
    confirmedAddresses: new Set(["staying", "leaving"]),
    isLeaving: true,
  };
  t.strictSame(planPlainAddresses({ ...view, isShownLeaving: false }), ["without key"]);
  t.strictSame(planPlainAddresses({ ...view, isShownLeaving: true }), ["leaving", "without key"]);
});

t.test("the device changes only where it differs", async (t) => {
  const state = parseDump(
    [
      "private\tpublic\t51820\toff",
      "same\t(none)\t192.0.2.1:51820\t10.244.1.0/24,192.0.2.1/32\t1700000000\t1\t2\t25",
      "old\t(none)\t198.51.100.7:40123\t241.0.0.1/32\t0\t0\t0\t25",
      "stray\t(none)\t(none)\t(none)\t0\t0\t0\toff\n",
    ].join("\n"),
  );
  const peers = [
    { publicKey: "same", endpoint: "192.0.2.1:51820", allowedIps: ["10.244.1.0/24", "192.0.2.1/32"] },
    { publicKey: "new", endpoint: undefined, allowedIps: ["241.0.0.1/32"] },
  ];
  t.strictSame(planDevice(state, { privateKey: "private", port: 51820, peers }), {
    config:
      "[Interface]\n[Peer]\nPublicKey = new\nAllowedIPs = 241.0.0.1/32\nEndpoint = 198.51.100.7:40123\nPersistentKeepalive = 25\n",
    removedKeys: ["old", "stray"],
  });
});

t.test("only a server's ports bypass the tunnel, and their rules come first", async (t) => {
  const own = { address: "241.0.0.1", port: 51820, probePort: 10256, clusterCidrs: ["10.244.0.0/16"] };
  const rules = planRules(own, [member("s1", "192.0.2.1", { directPorts: [6443] }), member("a1", "192.0.2.2")], "IPv4");
  t.strictSame(
    rules
      .filter(({ action }) => action.startsWith("goto"))
      .map((rule) => [rule.to, rule.sourcePort, rule.destinationPort]),
    [
      [undefined, 51820, undefined],
      [undefined, undefined, 22],
      ["192.0.2.1", undefined, 6443],
    ],
  );
  t.strictSame([...new Set(rules.map(({ priority }) => priority))], [982, 980, 981]);
});
