// Details of decoding and defaulting in which a client could tell this server from kube-apiserver.
import t from "tap";
import { acceptNames } from "@triarch/api";
import { type JsonObject, listAt, objectAt } from "@triarch/apimachinery";
import { applyPatch } from "./support/shop.ts";
import { configMap, startTestServer } from "./support/test-server.ts";

const server = await startTestServer();
t.teardown(() => server.close());
const { call } = server;
const core = "/api/v1/namespaces/default";
const batch = "/apis/batch/v1/namespaces/default";
const labels = { app: "a" };
const template = (restartPolicy: string): JsonObject => ({
  metadata: { labels },
  spec: { restartPolicy, containers: [{ name: "a", image: "a" }] },
});

t.test("YAML may be UTF-16", async (t) => {
  const littleEndian = Buffer.from(
    "\ufeffapiVersion: v1\r\nkind: ConfigMap\r\nmetadata: {name: a}\r\ndata: {a: é}",
    "utf16le",
  );
  const expected = { body: { data: { a: "é" } } };
  t.has(await call("POST", `${core}/configmaps`, littleEndian, { "content-type": "application/yaml" }), expected);
  t.has(await call("PATCH", `${core}/configmaps/a?fieldManager=m`, littleEndian.swap16(), applyPatch), expected);
});

t.test("float literals are rejected in integer fields only", async (t) => {
  for (const port of ["8080.0", "8e1"]) {
    const { body } = await call("POST", `${core}/services`, `{"spec":{"ports":[{"port":${port}}]}}`);
    t.match(body, { code: 400, message: `cannot unmarshal number ${port} into Go struct field` });
  }
  const quota = '{"metadata":{"name":"a"},"spec":{"hard":{"cpu":2.0}}}';
  t.has((await call("POST", `${core}/resourcequotas?dryRun=All`, quota)).body, { spec: { hard: { cpu: "2" } } });
});

t.test("time zones are names of the tz database", async (t) => {
  const codes = { PST: 422, "SystemV/EST5": 422, "Europe/BERLIN": 422, EST: 201, UTC: 201, "Asia/Kolkata": 201 };
  for (const [timeZone, code] of Object.entries(codes)) {
    const spec = { timeZone, schedule: "0 6 * * *", jobTemplate: { spec: { template: template("Never") } } };
    const { statusCode } = await call("POST", `${batch}/cronjobs?dryRun=All`, { metadata: { name: "a" }, spec });
    t.equal(statusCode, code, timeZone);
  }
});

t.test("definitions in protected groups get the approval condition", async (t) => {
  const condition = (group: string, approval: string): unknown => {
    const definition = { metadata: { annotations: { "api-approved.kubernetes.io": approval } }, spec: { group } };
    return listAt(objectAt(acceptNames(definition, [], 0), "status") ?? {}, "conditions")[2];
  };
  t.has(condition("a.k8s.io", "https://example.invalid/1"), { status: "True", reason: "ApprovedAnnotation" });
  t.has(condition("a.k8s.io", "unapproved"), { status: "False", reason: "UnapprovedAnnotation" });
  t.equal(condition("example.com", "unapproved"), undefined);
});

t.test("the last-applied annotation has Go's escapes", async (t) => {
  const annotation = "kubectl.kubernetes.io/last-applied-configuration";
  await call("POST", `${core}/configmaps`, { metadata: { name: "b", annotations: { [annotation]: "{}" } } });
  const { body } = await call(
    "PATCH",
    `${core}/configmaps/b?fieldManager=kubectl`,
    configMap("b", { a: "&" }),
    applyPatch,
  );
  t.match(body, { metadata: { annotations: { [annotation]: '"a":"\\u0026"' } } });
});

t.test("only a Job without labels of its own gets the generated ones", async (t) => {
  const labelsOf = async (metadata: JsonObject): Promise<unknown> => {
    const { body } = await call("POST", `${batch}/jobs`, { metadata, spec: { template: template("Never") } });
    return objectAt(body, "metadata")?.["labels"];
  };
  t.match(await labelsOf({ name: "a" }), { app: "a", "job-name": "a", "controller-uid": /./ });
  t.same(await labelsOf({ name: "b", labels }), labels);
});

t.test("the kind and apiVersion of a claim template are ignored", async (t) => {
  const path = "/apis/apps/v1/namespaces/default/statefulsets";
  const claim = {
    metadata: { name: "a" },
    spec: { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1" } } },
  };
  const set = (type: JsonObject): JsonObject => ({
    metadata: { name: "a" },
    spec: {
      selector: { matchLabels: labels },
      template: template("Always"),
      volumeClaimTemplates: [{ ...type, ...claim }],
    },
  });
  await call("POST", path, set({}));
  const updated = await call("PUT", `${path}/a`, set({ apiVersion: "v2", kind: "Claim" }));
  t.has(updated, { statusCode: 200, body: { metadata: { generation: 1 } } });
});
