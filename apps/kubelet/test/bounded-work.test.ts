// Text from the API costs time and memory in proportion to its length.
import * as fc from "fast-check";
import t from "tap";
import { utf8 } from "@triarch/base";
import { rejectReservedPorts } from "../src/admission/reserved-ports.ts";
import { parseEnvFile } from "../src/volumes/env-file.ts";
import { expand, expandAll } from "../src/containers/expansion.ts";
import { credentialsFor } from "../src/images/pull-credentials.ts";

const matches = (registry: string, image: string): boolean =>
  credentialsFor(image, utf8(JSON.stringify({ auths: { [registry]: { username: "u" } } }))).length === 1;
const textOf = (...units: string[]) => fc.string({ unit: fc.constantFrom(...units), maxLength: 8 });

t.test("a registry pattern matches what the obvious regular expression matches", async (t) => {
  const property = fc.property(textOf("a", "b", "*", "*", "."), textOf("a", "a", "b", "."), (pattern, host) => {
    const obvious = new RegExp(`^${pattern.replaceAll(".", "\\.").replaceAll("*", "[^.:]*")}$`);
    return matches(`${pattern}.test`, `${host}.test/x:1`) === obvious.test(host);
  });
  await t.resolves(fc.assert(property, { seed: 5, numRuns: 5000 }));
});

t.test("expansion gives what one pass of the obvious regular expression gives", async (t) => {
  const values = new Map([["a", "$(a)"]]);
  const property = fc.property(textOf("$", "$(", ")", "a", "$(a)"), (text) => {
    const obvious = text.replaceAll(/\$\$|\$\(([^)]*)\)/g, (whole, name?: string) =>
      name === undefined ? "$" : (values.get(name) ?? whole),
    );
    return expand(text, values) === obvious;
  });
  await t.resolves(fc.assert(property, { seed: 5, numRuns: 5000 }));
});

t.test("hostile text of a megabyte takes little CPU time", async (t) => {
  const size = 1_000_000;
  const before = process.threadCpuUsage();
  t.notOk(matches(`${"*a".repeat(16)}*b.test`, `${"a".repeat(60)}.test/x:1`));
  t.notOk(matches(`${"*a".repeat(size / 2)}*b.test`, `${"a".repeat(size)}.test/x:1`));
  t.notOk(matches("a.test", `${":".repeat(size)}/x`));
  t.equal(expand("$(".repeat(size / 2), new Map()).length, size);
  t.throws(() => parseEnvFile(`${" ".repeat(size / 2)}A=${" ".repeat(size / 2)}!`, "file"), /write NAME='value'/);
  const { user, system } = process.threadCpuUsage(before);
  t.ok(user + system < 5_000_000, "quadratic work would take minutes");
});

t.test("expansion stops at what a process can be given", async (t) => {
  const values = new Map([["A", "a".repeat(1_000_000)]]);
  t.throws(() => expand("$(A)".repeat(1000), values), /more than 6 MiB/);
  t.throws(() => expandAll(Array<string>(1000).fill("$(A)"), values), /more than 6 MiB/);
});

t.test("a hostPort cannot be a port of the control plane", async (t) => {
  const check = (hostPort: number, protocol: string, hostNetwork = false) => {
    const containers = [{ name: "c", ports: [{ hostPort, containerPort: hostPort, protocol }] }];
    return () => rejectReservedPorts({ spec: { containers, hostNetwork } }, [7443]);
  };
  t.throws(check(7443, "TCP"), /hostPort 7443\/TCP is reserved/);
  t.throws(check(8472, "UDP"), /hostPort 8472\/UDP is reserved/);
  const containers = [{ name: "c", ports: [{ hostPort: 4789, containerPort: 80, protocol: "UDP" }] }];
  t.throws(() => rejectReservedPorts({ spec: { containers } }, [], 4789), /hostPort 4789\/UDP is reserved/);
  for (const allowed of [check(7443, "UDP"), check(6443, "TCP"), check(7443, "TCP", true)]) t.doesNotThrow(allowed);
});
