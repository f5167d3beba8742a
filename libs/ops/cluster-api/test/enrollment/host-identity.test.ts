import * as fc from "fast-check";
import t from "tap";
import { namesOverlap, requireFreeIdentity, type HostIdentity } from "../../src/enrollment/host-identity.ts";

const settings = { "tls-san": ["*.K8s.example.test"], "oidc-issuer-url": "https://login.example.test/realm" };
const others: HostIdentity[] = [
  { name: "s1", role: "server", address: "192.0.2.11" },
  { name: "s2", role: "server", address: "2001:db8::12", apiNames: ["Vip.example.test", "::ffff:192.0.2.100"] },
  { name: "db.corp.test", role: "agent", address: "192.0.2.21" },
];

function outcome(host: Partial<HostIdentity>, present = others): string {
  try {
    requireFreeIdentity({ name: "n", role: "agent", address: "192.0.2.30", ...host }, settings, present);
    return "admitted";
  } catch (error) {
    return (error as Error).message;
  }
}

t.test("an agent gets no name that is valid for the API, a Service or the identity provider", async (t) => {
  const reserved = [
    ...["kubernetes", "kubernetes.default", "localhost", "api.localhost", "api.k8s.example.test", "vip.example.test"],
    ...["hook.ns.svc", "hook.ns.svc.cluster.local", "10-0-0-1.ns.pod.cluster.local", "login.example.test", "10.96.0.1"],
  ];
  for (const name of reserved) t.equal(outcome({ name }), `the name ${name} is reserved`);
  for (const name of ["k8s.example.test", "a.b.k8s.example.test", "192.0.2.30"]) t.equal(outcome({ name }), "admitted");
});

t.test("an agent gets no address of the API, of another host or of a cluster range", async (t) => {
  const rejections = {
    "192.0.2.11": /in use by server s1/,
    "2001:db8::12": /in use by server s2/,
    "192.0.2.100": /in use by the API/,
    "192.0.2.21": /in use by node db.corp.test/,
    "10.96.0.1": /in use by --service-cidr/,
    "10.244.3.4": /in use by --cluster-cidr/,
    "::ffff:192.0.2.11": /must be written as 192.0.2.11/,
    "::ffff:a60:1": /must be written as 10.96.0.1/,
    "2001:DB8:0::12": /must be written as 2001:db8::12/,
    "0.0.0.0": /not a unicast address/,
    "::": /not a unicast address/,
    "255.255.255.255": /not a unicast address/,
    "169.254.1.1": /not a unicast address/,
    "127.0.0.5": /is a loopback address/,
    "::1": /is a loopback address/,
  };
  for (const [address, message] of Object.entries(rejections)) t.match(outcome({ address }), message, address);
  const oneMachine: HostIdentity[] = [{ name: "s1", role: "server", address: "127.0.0.11" }];
  t.equal(outcome({ address: "127.0.0.5" }, oneMachine), "admitted");
  for (const address of ["127.0.0.1", "::1"]) t.match(outcome({ address }, oneMachine), /in use by the API/);
});

t.test("a server gets no API name that an agent's certificate is valid for", async (t) => {
  for (const name of ["DB.corp.test", "*.corp.test", "::ffff:c000:215"]) {
    t.match(outcome({ role: "server", apiNames: [name] }), /is valid for node db.corp.test/, name);
  }
  t.equal(outcome({ role: "server", apiNames: ["vip.example.test", "*.db.corp.test"] }), "admitted");
});

t.test("all spellings of an IPv4 address overlap, and no two addresses do", async (t) => {
  const spellings = (address: string) => {
    const hex = Buffer.from(address.split(".").map(Number)).toString("hex");
    const groups = `${hex.slice(0, 4)}:${hex.slice(4)}`;
    return [address, `::ffff:${address}`, `::FFFF:${groups}`, `0:0:0:0:0:ffff:${groups}`];
  };
  const property = fc.property(fc.ipV4(), fc.ipV4(), (a, b) =>
    spellings(a).every(
      (left) =>
        spellings(a).every((right) => namesOverlap(left, right)) &&
        spellings(b).every((right) => namesOverlap(left, right) === (a === b)),
    ),
  );
  await t.resolves(fc.assert(property, { seed: 1 }));
});
