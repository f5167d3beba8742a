import t from "tap";
import { waitFor } from "../../src/index.ts";

const failing = (): never => {
  throw new Error("refused");
};

t.test("it returns the first value other than false and undefined", async (t) => {
  const values = [undefined, false, 0];
  t.equal(await waitFor(() => values.shift()), 0);
});

t.test("an error ends the wait unless it is retried", async (t) => {
  await t.rejects(waitFor(failing), { message: /^refused$/ });
  await t.rejects(waitFor(failing, { what: "a port", timeoutMs: 10, retries: () => true }), {
    message: "waited 0.01 s for a port; last: refused",
  });
});
