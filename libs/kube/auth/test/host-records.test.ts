import t from "tap";
import { hostUnit, isCertificateRevoked, type HostRecord } from "../src/host-records.ts";

const record: HostRecord = { name: "a1", role: "agent", address: "192.0.2.21", secretHash: "1", nodeUid: "uid" };
const joined = { name: "a1", unit: hostUnit(record) };

t.test("a joined host's certificate without a record is rejected", async (t) => {
  t.ok(isCertificateRevoked(joined, undefined, undefined));
  t.ok(isCertificateRevoked(joined, undefined, "uid"), "also if a Node has its name");
  t.notOk(isCertificateRevoked(joined, record, "uid"));
});

t.test("a server, or a kubelet that did not join through triarch, needs no record", async (t) => {
  const host = { name: "s1", unit: undefined };
  t.notOk(isCertificateRevoked(host, undefined, undefined));
});
