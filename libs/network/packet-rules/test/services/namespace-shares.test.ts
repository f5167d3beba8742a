import t from "tap";
import { NamespaceShares } from "../../src/services/namespace-shares.ts";
import type { ServiceState } from "../../src/services/plan-rules.ts";

function stateOf(portCount: number): ServiceState {
  const ports = Array.from({ length: portCount }, (_, i) => ({ port: i + 1 }));
  const endpoints = Array.from({ length: 100 }, () => ({ addresses: ["10.0.0.1"] }));
  return { services: [{ spec: { ports } }], endpointSlices: [{ addressType: "IPv4", ports, endpoints }] };
}

t.test("a namespace's largest Services are left out until it is within its share again", async (t) => {
  const ports = new Map([
    ["a/small", 1],
    ["a/x", 900],
    ["a/y", 950],
    ["a/z", 900],
    ["b/x", 990],
  ]);
  const state = (key: string): ServiceState => stateOf(ports.get(key) ?? 0);
  const shares = new NamespaceShares();
  const excluded = (): string[] => [...ports.keys()].filter((key) => shares.problems(key, state(key)) !== undefined);
  t.same(shares.update(ports.keys(), state), ["a/y"]);
  t.same(excluded(), ["a/y"]);
  t.match(shares.problems("a/y", state("a/y")), [{ reason: "TooManyRules" }]);
  ports.delete("a/x");
  t.same(shares.update(["a/x"], state), ["a/y"]);
  t.same(excluded(), []);
});
