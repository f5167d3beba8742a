import t from "tap";
import { requireJoinableVersion, requireWithinSkew } from "../src/join/version-skew.ts";

const server = { name: "s1", version: "0.7.0-dev" };

t.test("a peer is rejected only if it is more than one minor version behind", async (t) => {
  for (const version of ["0.6.0-dev", "0.6.3", "0.7.0", "0.9.0", "2.0.0", undefined, "", 5])
    t.doesNotThrow(() => requireWithinSkew({ name: "a1", version }, server.version), String(version));
  t.throws(() => requireWithinSkew({ name: "a1", version: "0.5.9" }, server.version), {
    statusCode: 409,
    message: /a1 runs 0.5.9, which is more than one minor version behind 0.7.0-dev/,
    remedy: /on a1, install each minor version/,
  });
});

t.test("a join is rejected if either side is too far behind", async (t) => {
  const join = (version: string | undefined) => () => requireJoinableVersion({ name: "a1", version }, server);
  for (const version of [undefined, "0.6.0", "0.8.0"]) t.doesNotThrow(join(version), String(version));
  t.throws(join("0.5.0"), { message: /a1 runs 0.5.0/, remedy: /install 0.7.0-dev on it, and join again/ });
  t.throws(join("0.9.0"), { message: /s1 runs 0.7.0-dev/, remedy: /upgrade the cluster first/ });
});
