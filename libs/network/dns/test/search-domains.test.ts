// A client that searches as musl does finds outside names, whatever the node's search domain responds.
import type { Question } from "dns-packet";
import t from "tap";
import { FakeClock } from "@triarch/test-support";
import { parseSearchDomains, rcodes, type Resolution, SearchDomains } from "../src/index.ts";

const origin = { client: "10.42.0.5", bytesMax: 512 };
const noData: Resolution = { rcode: rcodes.noError };
const addresses = new Map([
  ["www.outside.example", "203.0.113.1"],
  ["app.dev", "203.0.113.2"],
  ["nas.home.example", "192.168.1.1"],
  ["app.dev.home.example", "192.168.1.2"],
]);
const withAddress = ({ name, type }: Question, data: string): Resolution =>
  type === "A" ? { rcode: rcodes.noError, answers: [{ name, type, data }] } : noData;
const zones: Readonly<Record<string, (question: Question) => Promise<Resolution>>> = {
  NXDOMAIN: async () => ({ rcode: rcodes.nxDomain }),
  "no data": async () => noData,
  "an alias without an address": async ({ name }) => ({ ...noData, answers: [{ name, type: "CNAME", data: "x.y" }] }),
  SERVFAIL: async () => ({ rcode: rcodes.servFail }),
  silence: () => new Promise(() => undefined),
  "a wildcard": async (question) => withAddress(question, "192.168.1.9"),
};

function clientOf(zone: string) {
  const clock = new FakeClock();
  const resolve = async (question: Question): Promise<Resolution> => {
    const address = addresses.get(question.name);
    if (address !== undefined) return withAddress(question, address);
    return zones[question.name.endsWith(".home.example") ? zone : "NXDOMAIN"]?.(question) ?? noData;
  };
  const domains = (): string[] => ["home.example"];
  const dns = new SearchDomains({ resolve, domains, clusterDomain: "cluster.local", clock, timers: clock });
  const query = async (name: string, type: Question["type"]): Promise<Resolution> => {
    const response = dns.resolve({ name, type }, origin);
    await clock.pass(4_000);
    return response;
  };
  const search = async (name: string): Promise<unknown> => {
    for (const suffix of [".default.svc.cluster.local", ".svc.cluster.local", ".cluster.local", ".home.example", ""]) {
      const [v4, v6] = [await query(name + suffix, "A"), await query(name + suffix, "AAAA")];
      if (v4.rcode !== v6.rcode) return `A and AAAA of ${name + suffix} disagree`;
      if (v4.rcode !== rcodes.nxDomain)
        return v4.answers?.flatMap((record) => (record.type === "A" ? [record.data] : []))[0];
    }
    return "not found";
  };
  return { query, search };
}

for (const zone of Object.keys(zones)) {
  t.test(`the search domain responds with ${zone}`, async (t) => {
    const { search } = clientOf(zone);
    t.equal(await search("www.outside.example"), "203.0.113.1");
    t.equal(await search("nas"), "192.168.1.1", "a short name, which has no AAAA record");
    t.equal(await search("nas.home.example"), "192.168.1.1");
    t.equal(await search("app.dev"), "192.168.1.2", "a name of the domain goes before an outside one");
  });
}

t.test("other responses are passed on", async (t) => {
  t.same(await clientOf("no data").query("_acme.home.example", "TXT"), noData);
  t.same(await clientOf("SERVFAIL").query("db.prod.home.example", "A"), { rcode: rcodes.servFail });
  const { query, search } = clientOf("a wildcard");
  t.equal(await search("shop"), "192.168.1.9");
  t.equal(await search("shop.test"), "192.168.1.9");
  const direct = await query("www.outside.example.home.example", "A");
  t.match(direct, { answers: [{ data: "192.168.1.9" }] }, "a client that is not searching gets the wildcard");
});

t.test("the last search line of resolv.conf counts", async (t) => {
  t.same(parseSearchDomains("domain a.example\nsearch B.example. . c # d\r\nnameserver ::1\n"), ["b.example", "c"]);
  t.same(parseSearchDomains("# search a\n"), []);
});
