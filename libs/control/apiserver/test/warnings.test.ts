// `Warning` headers: their size limit, and the warning about dependents that a delete leaves behind.
import t from "tap";
import { warningHeaders } from "../src/transport/warnings.ts";
import { startTestServer } from "./support/test-server.ts";

t.test("warnings are deduplicated, then truncated, then dropped as the limit is reached", async (t) => {
  t.strictSame(warningHeaders(['say "a"', 'say "a"', "b"]), ['299 - "say \\"a\\""', '299 - "b"']);
  const long = (letter: string): string => letter.repeat(2048);
  t.strictSame(
    warningHeaders([long("a"), long("b")]).map((header) => header.length),
    [2056, 2056],
  );
  const cut = warningHeaders([long("a"), long("b"), "c"]);
  t.strictSame(
    cut.map((header) => header.length),
    [264, 264, 9],
  );
  const many = Array.from({ length: 5000 }, (_, i) => `${i} ${"x".repeat(300)}`);
  t.equal(warningHeaders(many).length, 16);
});

t.test("a warning is sent as UTF-8", async (t) => {
  const server = await startTestServer();
  t.teardown(() => server.close());
  const { headers } = await server.call("POST", "/api/v1/namespaces/default/configmaps", {
    metadata: { name: "c" },
    "é€": 1,
  });
  t.equal(Buffer.from(String(headers["warning"]), "latin1").toString(), '299 - "unknown field \\"é€\\""');
});

t.test("deleting a Job without a propagation policy warns that its pods remain", async (t) => {
  const server = await startTestServer();
  t.teardown(() => server.close());
  const jobs = "/apis/batch/v1/namespaces/default/jobs";
  const template = { spec: { restartPolicy: "Never", containers: [{ name: "c", image: "i" }] } };
  const job = { apiVersion: "batch/v1", kind: "Job", metadata: { name: "j" }, spec: { template } };
  t.equal((await server.call("POST", jobs, job)).statusCode, 201);
  for (const path of [`${jobs}/j?dryRun=All`, `${jobs}?dryRun=All`]) {
    const { headers } = await server.call("DELETE", path);
    t.match(headers["warning"], /child pods are preserved by default when jobs are deleted/, path);
  }
  const told = await server.call("DELETE", `${jobs}/j?propagationPolicy=Background`);
  t.strictSame([told.statusCode, told.headers["warning"]], [200, undefined]);
});
