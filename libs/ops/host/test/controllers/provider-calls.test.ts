import { setImmediate } from "node:timers/promises";
import t from "tap";
import { FakeClock } from "@triarch/test-support";
import { ProviderCalls, type CallContext } from "../../src/controllers/pools/provider-calls.ts";

t.test("a machine with claims that one list omitted is looked for again, and never deleted", async (t) => {
  const machine = { name: "m0", phase: "Deleting" } as const;
  for (const [listed, kind] of [
    [["m0"], "failed"],
    [[], "succeeded"],
  ] as const) {
    const gone: string[] = [];
    const context: CallContext = {
      provider: {
        create: async () => undefined,
        delete: async () => void t.fail("the machine was deleted"),
        list: async () => listed,
      },
      timeoutMs: 1_000,
      after: () => ({ [Symbol.dispose]: () => undefined }),
      signal: new AbortController().signal,
      onGone: async (name) => void gone.push(name),
    };
    const calls = new ProviderCalls(new FakeClock());
    calls.ensureDeleted(machine, context, { mayDestroy: false });
    await setImmediate();
    t.equal(calls.stateOf(machine)?.kind, kind);
    t.strictSame(gone, kind === "succeeded" ? ["m0"] : [], "only then are its pods released");
  }
});

t.test("after a failed deletion, an empty list releases no pod", async (t) => {
  const gone: string[] = [];
  for (const [name, listed] of Object.entries({ m0: [], m1: ["m2"] })) {
    const context: CallContext = {
      provider: {
        create: async () => undefined,
        delete: () => Promise.reject(new Error("unauthorized")),
        list: async () => listed,
      },
      timeoutMs: 1_000,
      after: () => ({ [Symbol.dispose]: () => undefined }),
      signal: new AbortController().signal,
      onGone: async (machine) => void gone.push(machine),
    };
    new ProviderCalls(new FakeClock()).ensureDeleted({ name, phase: "Deleting" }, context, { mayDestroy: true });
    await setImmediate();
  }
  t.strictSame(gone, ["m1"]);
});
