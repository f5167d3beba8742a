import t from "tap";
import { mergeSettings, placeOf } from "@triarch/host-files";
import { systemPlatform, type Platform } from "@triarch/platform";
import { isOnInterface } from "../src/network/held-address.ts";
import { requireWireGuard } from "../src/checks/wireguard-checks.ts";
import { addressEvidence, describeUnprovenAddress } from "../src/join/address-evidence.ts";
import { withPlacesOf } from "../src/join/server-places.ts";
import { planSiteRules } from "../src/network/site-rules.ts";

const wireguard = { "pod-routing": "wireguard" };
const server = { address: "203.0.113.1", site: "a", privateAddress: "10.0.0.1", directPorts: [6443, 6444] };
const agent = { address: "203.0.113.2", site: "a", privateAddress: "10.0.0.2" };

t.test("a setting that could not take effect is rejected", async (t) => {
  const rejected = [
    [{ ...wireguard, site: "a" }, /--site needs --private-address/],
    [{ ...wireguard, "private-address": "10.0.0.1" }, /needs --site or --zone/],
    [{ ...wireguard, "private-address": "10.0.0.1", zone: "a", "bind-address": "10.0.0.1" }, /--bind-address/],
    [{ ...wireguard, "behind-router": "true", "advertise-address": "10.0.0.1" }, /--advertise-address/],
    [{ ...wireguard, "behind-router": "true", runtime: "hollow" }, /hollow/],
  ] as const;
  for (const [settings, message] of rejected) t.throws(() => mergeSettings(undefined, settings), message);
  const settings = mergeSettings(undefined, { ...wireguard, "private-address": "10.0.0.2", zone: "a" });
  t.strictSame(placeOf({ role: "agent", address: agent.address, settings }), agent, "the zone is the default site");
});

t.test("a host behind NAT neither starts without WireGuard nor leaves it", async (t) => {
  for (const settings of [
    { "private-address": "10.0.0.1", zone: "a" },
    { "behind-router": "true", "pod-routing": "vxlan" },
  ]) {
    const host = { role: "agent", name: "a1", address: agent.address, settings } as const;
    await t.rejects(requireWireGuard(systemPlatform, host), /need pod-routing wireguard/);
  }
});

t.test("an address that only the tunnel has must still be held", async (t) => {
  const inTunnel = [{ address: "241.0.0.9" }];
  const interfaces = { "triarch-wg": inTunnel, "triarch-vx": inTunnel, eth0: [{ address: "192.168.1.9" }] };
  const platform = { os: { networkInterfaces: () => interfaces } } as unknown as Platform;
  t.strictSame([isOnInterface(platform, "241.0.0.9"), isOnInterface(platform, "192.168.1.9")], [false, true]);
});

t.test("an agent must be seen at its address", async (t) => {
  t.equal(addressEvidence(agent, { address: server.address }, "::ffff:203.0.113.2"), "seen");
  t.equal(addressEvidence(agent, server, "10.0.0.2"), "inSite", "its private one proves nothing of the other");
  const behindRouter = { address: "241.0.0.9" };
  t.equal(addressEvidence(behindRouter, server, "198.51.100.7"), "seen", "that range is nobody else's");
  t.equal(addressEvidence(agent, server, "10.0.0.3"), "none");
  t.equal(addressEvidence({ ...agent, site: "b" }, server, "10.0.0.2"), "none");
  const outsider = { ...agent, privateAddress: "8.8.4.4" };
  t.equal(addressEvidence(outsider, server, "8.8.4.4"), "none", "naming a site does not enter it");
});

t.test("only the servers of the own site get rules", async (t) => {
  const others = [
    { ...server, address: "203.0.113.3", site: "b" },
    { address: "203.0.113.4", directPorts: [6443] },
  ];
  t.match(planSiteRules(agent, [server, ...others]), {
    length: 3,
    0: /^-A OUTPUT -d 203.0.113.1\/32 .* --dports 6443,6444 .* --to-destination 10.0.0.1$/,
    1: /^-A PREROUTING -d 203.0.113.1\/32 -i cni0 .* --dports 6443,6444 .* --to-destination 10.0.0.1$/,
    2: /--ctorigdst 203.0.113.1 .* --to-source 10.0.0.2$/,
  });
  t.strictSame(planSiteRules(server, [server]), []);
  t.strictSame(planSiteRules({ address: agent.address }, [server]), []);
});

t.test("a server has the last word on its own place", async (t) => {
  const moved = { ...server, privateAddress: "10.0.0.9" };
  t.same(withPlacesOf([server], { servers: [moved] }), [server]);
  t.same(withPlacesOf([server], { own: moved }), [moved]);
  t.same(withPlacesOf([server], { own: { address: server.address }, servers: [server] }), []);
  t.same(withPlacesOf([], { servers: [server, { ...agent, privateAddress: "10.0.0.2; reboot" }] }), [server]);
});

t.test("the remedy for NAT has the steps that the host still needs", async (t) => {
  const remedy = (host: object): string =>
    describeUnprovenAddress(
      { role: "agent", address: "192.168.7.11", hasJoined: false, usesWireGuard: false, ...host },
      "::ffff:203.0.113.50",
    ).remedy;
  t.match(remedy({}), /^first run `triarch config set pod-routing wireguard`.* join it with --behind-router/);
  t.match(remedy({}), "--advertise-address 203.0.113.50 --private-address 192.168.7.11 --site nat-203-0-113-50");
  t.match(remedy({ hasJoined: true, usesWireGuard: true }), /^if NAT.*`triarch service install agent --behind-router`/);
  t.match(remedy({ role: "server" }), "it can only be an agent");
});
