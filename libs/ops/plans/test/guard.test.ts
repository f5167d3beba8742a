import t from "tap";
import { guardOutlives, type GuardFacts } from "../src/host/plan-guard.ts";

function outlived(facts: Partial<GuardFacts>): readonly string[] {
  return (["stop", "restart", "upgrade", "shutdown", "failure"] as const).filter((ending) =>
    guardOutlives(ending, { runsAs: "unit", isAdoptable: true, isInherited: true, ...facts }),
  );
}

t.same(outlived({}), ["restart", "upgrade", "shutdown", "failure"], "only a stop ends a unit");
t.same(outlived({ isAdoptable: false }), ["shutdown"], "an earlier version finds no guard running");
t.same(outlived({ runsAs: "service-child" }), ["upgrade"], "a guard that systemd would kill withdraws first");
t.same(outlived({ runsAs: "child" }), ["upgrade", "failure"], "a failed start does not end an inherited guard");
t.same(outlived({ runsAs: "child", isInherited: false }), ["upgrade"], "and leaves no new one behind");
