import t from "tap";
import { ManualClock } from "@triarch/base";
import { createHollowRuntime } from "@triarch/runtime-hollow";
import { checkRuntimeContract } from "./support/runtime-contract.ts";

t.test("the hollow runtime", (t) =>
  checkRuntimeContract(t, createHollowRuntime({ clock: new ManualClock(), nodeName: "n1" })),
);
