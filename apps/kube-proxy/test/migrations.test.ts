import t from "tap";
import { areUnmarkedRules, withMarks } from "../src/migrations.ts";
import { markerChain, sysctlChain } from "../src/ownership.ts";
import { recordedSysctls } from "../src/sysctls.ts";

t.test("the rules of 0.1.0 are read as marked ones, with the sysctl that it changed", async (t) => {
  const nat = new Map([["KUBE-SERVICES", []]]);
  const filter = new Map([
    ["KUBE-PROXY-FIREWALL", []],
    ["KUBE-FORWARD", ["invalid", "marked", "established"]],
  ]);
  t.ok(areUnmarkedRules(nat, filter));
  const filterChains = withMarks(filter, { markerChain, sysctlChain });
  t.ok(filterChains.has(markerChain));
  t.notOk(areUnmarkedRules(nat, filterChains));
  const recorded = recordedSysctls({ prefix: "KUBE-", owns: () => true, filterChains });
  t.same([...recorded], [["net/ipv4/conf/all/route_localnet", "0"]]);
});
