import t from "tap";
import { settingNames } from "@triarch/plans";
import { systemPlatform as platform } from "@triarch/platform";
import { mergeSettings, parseSettings, settingsFromFlags } from "../src/settings/parse-settings.ts";
import { requireFiles } from "../src/index.ts";

const parse = (values: Record<string, unknown>) =>
  parseSettings(values, { names: settingNames, prefix: "--", folder: "/etc/triarch" });
const usage = (message: RegExp) => ({ failure: { code: "usage" }, message });

t.test("values are stored in one form", async (t) => {
  t.same(parse({ "tls-san": ["a.test, *.B.test", ""], worker: true, "virtual-ip": "2001:DB8:0::1" }), {
    "tls-san": ["a.test", "*.B.test"],
    worker: "true",
    "virtual-ip": "2001:db8::1",
  });
  t.same(parse({ "authorization-config": "authz.yaml" }), { "authorization-config": "/etc/triarch/authz.yaml" });
  t.same(settingsFromFlags({ etcdPort: "2479", dataDir: "/data", port: undefined }, settingNames), {
    "etcd-port": "2479",
  });
});

t.test("a bad value names its key and what is expected", async (t) => {
  const cases: [Record<string, unknown>, RegExp][] = [
    [{ prot: "1" }, /--prot is not a known key/],
    [{ port: "65535" }, /--port must be a port/],
    [{ port: ["1", "2"] }, /--port must be a single value/],
    [{ name: "Server_1" }, /--name must be a lower-case DNS name/],
    [{ "service-cidr": "10.96.0.1/16" }, /--service-cidr must be a network/],
    [{ "service-cidr": "10.96.0.0/16,10.97.0.0/16" }, /one of each IP family/],
    [{ "node-failover": "soon" }, /--node-failover must be a duration/],
  ];
  for (const [values, message] of cases) t.throws(() => parse(values), usage(message), message.source);
});

t.test("a later start keeps, changes or resets each setting, but not a fixed one", async (t) => {
  const stored = { "node-failover": "10s", "tls-san": ["a.test"], "service-cidr": "10.43.0.0/16" };
  t.same(mergeSettings(stored, { "node-failover": "20s", "tls-san": [] }), {
    "node-failover": "20s",
    "service-cidr": "10.43.0.0/16",
  });
  t.throws(() => mergeSettings(stored, { "service-cidr": "" }), usage(/cannot change from 10\.43\.0\.0\/16/));
});

t.test("settings that contradict each other are rejected", async (t) => {
  const cases: [Record<string, string>, RegExp][] = [
    [{ "cluster-cidr": "10.96.0.0/12" }, /overlap/],
    [{ "node-cidr-mask-size": "8" }, /between the prefix length/],
    [{ "node-failover": "1s" }, /between 5s and 5m/],
    [{ "oidc-issuer-url": "https://id.test" }, /needs both/],
    [{ "virtual-ip": "127.0.0.9" }, /not a unicast address/],
    [{ "virtual-ip": "10.96.0.9" }, /inside --service-cidr/],
    [{ "virtual-ip": "192.0.2.9", "load-balancer-pool": "192.0.2.1-192.0.2.9" }, /inside --load-balancer-pool/],
  ];
  for (const [values, message] of cases)
    t.throws(() => mergeSettings(undefined, parse(values)), usage(message), message.source);
});

t.test("a file that cannot be read names the flag that clears it", async (t) => {
  const folder = t.testdir({ "authz.yaml": "" });
  await t.resolves(requireFiles({ "authorization-config": `${folder}/authz.yaml` }, { platform }));
  await t.rejects(requireFiles({ "authorization-config": `${folder}/absent` }, { platform }), {
    name: "OperationError",
    failure: { code: "unreadable" },
    remedy: /--authorization-config ""/,
  });
});
