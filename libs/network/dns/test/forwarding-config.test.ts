import * as fc from "fast-check";
import t from "tap";
import { ForwardingConfigError, parseForwardingConfig, serversFor } from "@triarch/dns";

const cluster = { domain: "cluster.local", serverIps: ["10.96.0.10"] };
const parse = (data: Record<string, string>) => parseForwardingConfig(data, cluster);
const host = [{ host: "192.0.2.9", port: 53 }];

t.test("the longest stub domain wins, then the upstream servers, then the host's", async (t) => {
  const stubDomains = '\uFEFF{"Corp.Example.": ["192.0.2.1"],\r\n"lab.corp.example": ["[2001:db8::1]:5353"]}\r\n';
  const config = parse({ stubDomains });
  t.same(serversFor(config, "corp.example", host), [{ host: "192.0.2.1", port: 53 }]);
  t.same(serversFor(config, "db.lab.corp.example", host), [{ host: "2001:db8::1", port: 5353 }]);
  t.equal(serversFor(config, "xcorp.example", host), host);
  t.same(serversFor(parse({ upstreamNameservers: '["192.0.2.2:54"]' }), "a", host), [{ host: "192.0.2.2", port: 54 }]);
});

t.test("an invalid configuration names its field", async (t) => {
  const cases: [Record<string, string>, RegExp][] = [
    [{ federations: "a=b" }, /^federations is not supported/],
    [{ stubDomains: "corp: [1.2.3.4]" }, /^stubDomains is not JSON/],
    [{ stubDomains: '["1.2.3.4"]' }, /must be an object/],
    [{ stubDomains: '{"a b": ["1.2.3.4"]}' }, /is not a DNS name/],
    [{ stubDomains: '{"a": []}' }, /needs at least one server/],
    [{ stubDomains: '{"a": ["1.2.3.4"], "A.": ["1.2.3.4"]}' }, /listed twice/],
    [{ stubDomains: '{"a": ["ns.example"]}' }, /stubDomains\["a"\] has "ns.example"; write an IP/],
    [{ stubDomains: '{"a": ["1.2.3.4:70000"]}' }, /write an IP/],
    [{ stubDomains: '{"svc.cluster.local": ["1.2.3.4"]}' }, /cluster's domain/],
    [{ upstreamNameservers: '["10.96.0.10"]' }, /own DNS address/],
    [{ upstreamNameservers: '["1.1.1.1", "1.1.1.2", "1.1.1.3", "1.1.1.4"]' }, /more than 3/],
  ];
  for (const [data, message] of cases) t.throws(() => parse(data), message);
});

t.test("any JSON is accepted or rejected with the module's error", async (t) => {
  const value = fc.oneof(fc.jsonValue(), fc.dictionary(fc.domain(), fc.array(fc.oneof(fc.ipV4(), fc.jsonValue()))));
  const property = fc.property(fc.constantFrom("stubDomains", "upstreamNameservers"), value, (key, json) => {
    try {
      return parse({ [key]: JSON.stringify(json) }).upstreams.length <= 3;
    } catch (error) {
      return error instanceof ForwardingConfigError;
    }
  });
  await t.resolves(fc.assert(property, { seed: 1, numRuns: 300 }));
});
