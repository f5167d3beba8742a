import t from "tap";
import { createHollowRuntime } from "@triarch/runtime-hollow";
import { FakeClock } from "@triarch/test-support";
import { checkRuntimeContract } from "./support/runtime-contract.ts";

t.test("the hollow runtime", (t) =>
  checkRuntimeContract(t, createHollowRuntime({ clock: new FakeClock(), nodeName: "n1" })),
);
