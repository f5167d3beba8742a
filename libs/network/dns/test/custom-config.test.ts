// The forms of coredns-custom.
import type { RecordType } from "dns-packet";
import t from "tap";
import { seededRng } from "@triarch/base";
import {
  ForwardingConfigError,
  loadCustomConfig,
  rcodes,
  resolveQuestion,
  type ResolverOptions,
} from "../src/index.ts";

const cluster = { domain: "cluster.local", serverIps: ["10.96.0.10"] };
const upstream = "192.0.2.1";
const sample = {
  "a.override": String.raw`
    rewrite name git.test kube-dns.kube-system.svc.cluster.local # a comment
    rewrite continue name suffix .old.test. .new.test.
    rewrite stop {
      name regex ^(.*)\.new\.test\.$ {1}.ns.pod.cluster.local
      answer name (.*)\.ns\.pod\.cluster\.local {1}.new.test
    }
    rewrite name prefix backup- n answer auto
    rewrite name substring .lan. .test.
    hosts {
      192.0.2.7 NAS.test
    }
    forward corp.test 192.0.2.53:5353 {
      except www.corp.test
    }`,
  "b.server": String.raw`apps.test:53, apps2.test {
      errors
      cache 30
      template IN A {
        match "^ip-(?P<last>[0-9]+)\."
        answer "{{ .Name }} 60 IN A 192.0.2.{{ .Group.last }}"
        fallthrough
      }
      template IN ANY apps.test {
        answer "{{ .Name }} 60 IN CNAME git.test"
      }
    }
    home.test {
      file /etc/coredns/custom/home.db
    }`,
  "home.db": `$TTL 1h
@ IN SOA ns admin ( 1 2h 1h ; timers
  2w 60 )
a.b IN A 192.0.2.8
    60 AAAA 2001:db8::8
* CNAME a.b
loop CNAME loop.home.test.`,
};

/** An upstream server responds with its own address. @returns a lookup of the answers' data, or else the rcode */
async function lookupWith(data: Record<string, string>) {
  const config = await loadCustomConfig(data, cluster);
  const zone: ResolverOptions = {
    ...cluster,
    source: { service: () => undefined, slicesOf: () => [], hasServicesIn: () => false, servicesAt: () => [] },
    isLoaded: () => true,
    isClusterAddress: () => false,
    rng: seededRng(1),
    custom: () => config?.resolve,
    forward: async ({ name }, _client, servers = [{ host: upstream, port: 53 }]) => ({
      rcode: rcodes.servFail,
      answers: servers.map(({ host }) => ({ type: "A", name, data: host })),
    }),
  };
  return async (name: string, type: RecordType = "A") => {
    const { rcode, answers = [] } = await resolveQuestion(zone, { name, type });
    return answers[0]?.name === name ? answers.map((record) => "data" in record && record.data) : rcode;
  };
}

t.test("each directive takes effect, also with CRLF and a byte order mark", async (t) => {
  const saved = Object.entries(sample).map(([key, text]) => [key, `\ufeff${text.replaceAll("\n", "\r\n")}`] as const);
  for (const data of [sample, Object.fromEntries(saved)]) {
    t.same((await loadCustomConfig(data, cluster))?.ignored, []);
    const lookup = await lookupWith(data);
    for (const [name, type, expected] of [
      ["GIT.test", "A", ["10.96.0.10"]],
      ["10-0-0-1.old.test", "A", ["10.0.0.1"]],
      ["backup-as.test", "A", ["192.0.2.7"]],
      ["nas.lan", "A", ["192.0.2.7"]],
      ["nas.test", "AAAA", rcodes.noError],
      ["7.2.0.192.in-addr.arpa", "PTR", ["nas.test"]],
      ["db.corp.test", "A", ["192.0.2.53"]],
      ["www.corp.test", "A", [upstream]],
      ["ip-9.apps2.test", "A", ["192.0.2.9"]],
      ["ip-999.apps2.test", "A", rcodes.servFail],
      ["private.apps2.test", "A", rcodes.servFail],
      ["x a 192.0.2.6 ;.apps.test", "A", ["git.test", "10.96.0.10"]],
      ["any.home.test", "AAAA", ["a.b.home.test", "2001:db8::8"]],
      ["b.home.test", "A", rcodes.noError],
      ["c.b.home.test", "A", rcodes.nxDomain],
      ["loop.home.test", "A", rcodes.servFail],
    ] as const)
      t.strictSame(await lookup(name, type), expected, `${name} ${type}`);
  }
});

t.test("other directives are reported, and errors name their line", async (t) => {
  const config = await loadCustomConfig({ "a.override": "log\nrewrite type A AAAA", Corefile: "" }, cluster);
  t.match(config?.ignored, [/a.override, line 1: log is not supported.*remove it/, /rewrite type/, /the key Corefile/]);
  for (const [text, message] of [
    ["hosts {\n192.0.2.1 *.test\n}", /line 2: .*use a template/],
    ["hosts {", /not closed/],
    ["forward . tls://192.0.2.1", /without TLS/],
    ["file /etc/zone x.test", /add its content to this ConfigMap/],
    ['template IN A { answer "{{ .Name }} IN A 1.2.3" }', /NAME \[TTL\]/],
    ['template IN A { answer "{{ .Remote }}" }', /use only/],
    ["rewrite name regex (?=a) b", /Go's syntax/],
    ["rewrite name regex a{1000} b\n".repeat(3), /line 3: .*too large/],
  ] as const)
    await t.rejects(loadCustomConfig({ "a.override": text }, cluster), message);
});

t.test("a pattern that would backtrack without end returns", async (t) => {
  const lookup = await lookupWith({ "a.override": "rewrite name regex ^(([a.]+)+)+$ x.test" });
  t.same(await lookup(`${`${"a".repeat(60)}.`.repeat(4)}b`), [upstream]);
});

t.test("damaged text is either served or rejected with a message", async (t) => {
  const rng = seededRng(1);
  const failures: unknown[] = [];
  for (let round = 0; round < 100; round++) {
    for (const [key, text] of Object.entries(sample)) {
      const offset = rng.int(text.length);
      const damaged = text.slice(0, offset) + '{}"\n (\\.'.charAt(rng.int(9)) + text.slice(offset + rng.int(12));
      await lookupWith({ ...sample, [key]: damaged })
        .then((lookup) => Promise.all(["a.old.test", "ip-1.apps.test", "x.home.test"].map((name) => lookup(name))))
        .catch((error: unknown) => failures.push(error));
    }
  }
  t.ok(failures.length > 0);
  t.same(
    failures.filter((error) => !(error instanceof ForwardingConfigError)),
    [],
  );
});

t.test("a file that many zones name is read once", async (t) => {
  const blocks = (directive: string): string =>
    Array.from({ length: 100 }, (_, zone) => `z${zone}.test {\n${directive}\n}\n`).join("");
  let readCount = 0;
  const lookup = await lookupWith({
    "a.server": blocks("hosts /etc/coredns/custom/shared {\n192.0.2.8 a.z7.test\n}"),
    get shared() {
      readCount += 1;
      return "192.0.2.7 a.z7.test a.z99.test";
    },
  });
  t.same(
    [await lookup("a.z7.test"), await lookup("a.z99.test"), readCount],
    [["192.0.2.7", "192.0.2.8"], ["192.0.2.7"], 1],
  );
  const zones = Array.from({ length: 101 }, (_, zone) => `z${zone}.test`).join(" ");
  const copies = { "a.server": `${zones} {\nfile custom/db\n}`, db: "a IN A 192.0.2.1\n".repeat(1_000) };
  await t.rejects(lookupWith(copies), /more than 100000 records/);
});
