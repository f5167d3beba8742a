// Integers that a double cannot hold keep every digit on each path through the server.
import t from "tap";
import { request } from "undici";
import { decodeProtobuf, encodeProtobuf } from "@triarch/api";
import { exactJson, type JsonObject, objectAt } from "@triarch/apimachinery";
import { systemClock, seededRng } from "@triarch/base";
import { createKubeClient, resourceRefs } from "@triarch/client";
import { systemPlatform as platform } from "@triarch/platform";
import { applyPatch, carts, define, mergePatch } from "./support/shop.ts";
import { startTestServer, token } from "./support/test-server.ts";
import { startWebhook } from "./support/test-webhook.ts";

const server = await startTestServer();
t.teardown(() => server.close());
const { call } = server;
const large = 1790000000123456789n;
const largest = 2n ** 63n - 1n;
const jobs = "/apis/batch/v1/namespaces/default/jobs";
const protobuf = "application/vnd.kubernetes.protobuf";
const template = { spec: { restartPolicy: "Never", containers: [{ name: "a", image: "a" }] } };
const job = (name: string, activeDeadlineSeconds: bigint): JsonObject => ({
  apiVersion: "batch/v1",
  kind: "Job",
  metadata: { name },
  spec: { activeDeadlineSeconds, template },
});
const deadlineOf = (object: JsonObject): unknown => objectAt(object, "spec")?.["activeDeadlineSeconds"];

t.test("every encoding", async (t) => {
  const bodies = [
    ["json", "application/json", job("json", largest)],
    ["yaml", "application/yaml", exactJson(job("yaml", largest))],
    ["proto", protobuf, encodeProtobuf("batch/v1", "Job", job("proto", largest))],
  ] as const;
  for (const [name, type, body] of bodies) {
    t.equal(deadlineOf((await call("POST", jobs, body, { "content-type": type })).body), largest, name);
  }
  for (const path of [jobs, `${jobs}/json`, `${jobs}/json/status`]) {
    for (const accept of ["application/json", "application/yaml", "application/json;as=Table;g=meta.k8s.io;v=v1"]) {
      const { text } = await call("GET", `${path}?includeObject=Object&pretty=true`, undefined, { accept });
      t.match(text, new RegExp(`activeDeadlineSeconds"?: ?${largest}\\b`), `${path} as ${accept}`);
    }
  }
  const headers = { accept: protobuf, authorization: `Bearer ${token}` };
  const { body } = await request(`${server.url}${jobs}/json`, { dispatcher: server.agent, headers });
  t.equal(deadlineOf(decodeProtobuf(await body.bytes()).object), largest);
});

t.test("bounds and types are still checked", async (t) => {
  for (const value of [largest + 1n, -largest - 2n])
    t.equal((await call("POST", jobs, job("a", value))).statusCode, 400);
  t.match((await call("POST", jobs, job("a", -large))).body, { code: 422, message: `Invalid value: -${large}:` });
  t.match((await call("POST", jobs, { spec: { parallelism: large } })).text, `cannot unmarshal number ${large} into`);
  t.match((await call("POST", jobs, { metadata: { name: large } })).text, "cannot unmarshal number into");
});

t.test("every patch type sees a difference of one", async (t) => {
  await call("POST", jobs, job("patched", large));
  const path = "/spec/activeDeadlineSeconds";
  const patches = {
    "json-patch+json": (value: bigint) => [
      { op: "test", path, value: value - 1n },
      { op: "replace", path, value },
    ],
    "merge-patch+json": (value: bigint) => ({ spec: { activeDeadlineSeconds: value } }),
    "strategic-merge-patch+json": (value: bigint) => ({ spec: { activeDeadlineSeconds: value } }),
    "apply-patch+yaml": (value: bigint) => job("patched", value),
  };
  let value = large;
  for (const [type, patch] of Object.entries(patches)) {
    const query = type.startsWith("apply") ? "?fieldManager=m&force=true" : "";
    const { body } = await call("PATCH", `${jobs}/patched${query}`, patch(++value), {
      "content-type": `application/${type}`,
    });
    t.equal(deadlineOf(body), value, type);
  }
});

t.test("schemas, defaults, sets, selectors and CEL rules of custom resources", async (t) => {
  const integer = { type: "integer", format: "int64" };
  const properties = {
    at: { ...integer, "x-kubernetes-validations": [{ rule: `self <= ${large}` }] },
    limit: { ...integer, default: largest, enum: [largest] },
    even: { ...integer, multipleOf: 2, maximum: 2e18 },
    ids: { type: "array", items: integer, "x-kubernetes-list-type": "set" },
  };
  await define(call, {
    schema: { openAPIV3Schema: { type: "object", properties } },
    subresources: {},
    selectableFields: [{ jsonPath: ".at" }],
  });
  const ids = [large, large + 1n];
  const cart = {
    apiVersion: "shop.example.com/v1",
    kind: "Cart",
    metadata: { name: "a" },
    at: large,
    even: large + 1n,
    ids,
  };
  t.equal((await call("PATCH", `${carts}/a?fieldManager=m`, cart, applyPatch)).statusCode, 201);
  const { body } = await call("PATCH", `${carts}/a?fieldManager=m`, cart, applyPatch);
  t.hasStrict(body, { at: large, limit: largest, ids, metadata: { generation: 1 } });
  for (const patch of [
    { at: large + 1n },
    { limit: largest - 1n },
    { even: large },
    { even: 2n * 10n ** 18n + 2n },
    { ids: [large, large] },
  ]) {
    t.equal((await call("PATCH", `${carts}/a`, patch, mergePatch)).statusCode, 422, exactJson(patch));
  }
  t.match((await call("GET", `${carts}?fieldSelector=at=${large}`)).text, `"at":${large}`);
  t.match((await call("GET", `${carts}?watch=1&timeoutSeconds=1`)).text, `"at":${large}`);
  t.match((await call("GET", "/openapi/v3/apis/shop.example.com/v1")).text, `"default":${largest}`);
  t.equal((await call("GET", "/openapi/v2")).statusCode, 200);
});

t.test("the client writes back what it watched", async (t) => {
  await call("POST", jobs, job("client", large));
  const access = { servers: [server.url], caPem: server.ca.certificatePem, token, insecureSkipTlsVerify: false };
  const client = createKubeClient(
    {
      access,
      clock: systemClock,
      rng: seededRng(1),
      userAgent: "test",
      exactIntegers: true,
    },
    { platform },
  );
  t.teardown(() => client.close());
  t.plan(1);
  for await (const event of client.watch(resourceRefs.jobs, {
    resourceVersion: "0",
    fieldSelector: "metadata.name=client",
  })) {
    if (event.type !== "ADDED") continue;
    t.hasStrict(await client.update(resourceRefs.jobs, event.object), { spec: { activeDeadlineSeconds: large } });
    break;
  }
});

t.test("admission webhooks", async (t) => {
  const { clientConfig } = await startWebhook(t, (review) => {
    const value = (deadlineOf(objectAt(review, "object") ?? {}) as bigint) + 1n;
    const patch = btoa(exactJson([{ op: "replace", path: "/spec/activeDeadlineSeconds", value }]));
    return { allowed: true, patchType: "JSONPatch", patch };
  });
  const rules = [{ apiGroups: ["batch"], apiVersions: ["v1"], operations: ["CREATE"], resources: ["jobs"] }];
  const webhooks = [
    { name: "a.example.com", clientConfig, rules, sideEffects: "None", admissionReviewVersions: ["v1"] },
  ];
  await call("POST", "/apis/admissionregistration.k8s.io/v1/mutatingwebhookconfigurations", {
    metadata: { name: "a" },
    webhooks,
  });
  t.equal(deadlineOf((await call("POST", jobs, job("hooked", large))).body), large + 1n);
});
