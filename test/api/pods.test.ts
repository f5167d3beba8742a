// Pod behaviour that only the API server decides: classes, sysctls, tokens and field validation.
import type { JsonObject } from "@triarch/apimachinery";
import { patchTypes } from "./api-client.ts";
import { conformance } from "./conformance.ts";

const test = await conformance();
const pods = (namespace: string): string => `/api/v1/namespaces/${namespace}/pods`;
const pod = (name: string, spec: JsonObject, metadata: JsonObject = {}): JsonObject => ({
  apiVersion: "v1",
  kind: "Pod",
  metadata: { name, ...metadata },
  spec: { containers: [{ name: "c", image: "i" }], ...spec },
});

test("equal requests and limits make a pod Guaranteed", async (t, api, namespace) => {
  const resources = { requests: { cpu: "100m", memory: "100Mi" }, limits: { cpu: "100m", memory: "100Mi" } };
  await api.create(pods(namespace), pod("qos", { containers: [{ name: "agnhost", image: "i", resources }] }));
  t.hasStrict(await api.get(`${pods(namespace)}/qos`), { status: { qosClass: "Guaranteed" } });
});

test("invalid sysctls are rejected", async (t, api, namespace) => {
  const sysctls = [
    { name: "foo-", value: "bar" },
    { name: "kernel.shmmax", value: "100000000" },
    { name: "safe-and-unsafe", value: "100000000" },
    { name: "bar..", value: "42" },
  ];
  const { code, body } = await api.call("POST", pods(namespace), pod("sysctl", { securityContext: { sysctls } }));
  t.equal(code, 422);
  const message = body["message"] as string;
  for (const name of ["foo-", "bar.."]) t.ok(message.includes(`Invalid value: "${name}"`), name);
  for (const name of ["safe-and-unsafe", "kernel.shmmax"]) t.notOk(message.includes(name), name);
});

/** Tests all nine combinations: the pod's setting takes precedence over the service account's. */
test("a pod or its account can opt out of the token", async (t, api, namespace) => {
  const accounts = `/api/v1/namespaces/${namespace}/serviceaccounts`;
  for (const name of ["mount", "nomount"])
    await api.create(accounts, { metadata: { name }, automountServiceAccountToken: name === "mount" });
  for (const said of [undefined, true, false]) {
    for (const serviceAccountName of ["default", "mount", "nomount"]) {
      const spec = { serviceAccountName, ...(said === undefined ? {} : { automountServiceAccountToken: said }) };
      const made = await api.create(pods(namespace), pod(`${serviceAccountName}-${said}`, spec));
      const { containers } = made["spec"] as { readonly containers: readonly { readonly volumeMounts?: unknown }[] };
      const paths = containers.flatMap((entry) => (entry.volumeMounts ?? []) as readonly JsonObject[]);
      const isMounted = paths.some(
        (volumeMount) => volumeMount["mountPath"] === "/var/run/secrets/kubernetes.io/serviceaccount",
      );
      t.equal(isMounted, said ?? serviceAccountName !== "nomount", `${serviceAccountName}, pod: ${said}`);
    }
  }
});

test("a pod with an unknown or deleted RuntimeClass is rejected", async (t, api, namespace) => {
  const classes = "/apis/node.k8s.io/v1/runtimeclasses";
  const name = `${namespace}-delete-me`;
  await api.create(classes, {
    apiVersion: "node.k8s.io/v1",
    kind: "RuntimeClass",
    metadata: { name },
    handler: "runc",
  });
  await api.delete(`${classes}/${name}`);
  t.equal((await api.call("GET", `${classes}/${name}`)).code, 404);
  for (const runtimeClassName of ["nonexistent", name]) {
    for (const path of [`${pods(namespace)}?dryRun=All`, pods(namespace)]) {
      const { code, body } = await api.call("POST", path, pod("runtime", { runtimeClassName }));
      t.hasStrict([code, body["reason"]], [403, "Forbidden"], `${runtimeClassName}: ${path}`);
    }
  }
});

const deployment = (name: string): JsonObject => ({
  apiVersion: "apps/v1",
  kind: "Deployment",
  metadata: { name },
  spec: {
    selector: { matchLabels: { app: "nginx" } },
    template: {
      metadata: { labels: { app: "nginx" } },
      spec: { containers: [{ name: "nginx", image: "nginx:latest" }] },
    },
  },
});

/** Go clients send raw bytes without a Content-Type. */
const untyped = { "content-type": [] };

/**
 * Tests create and apply. Strict rejects the request and lists every problem, Warn lists them in headers, and Ignore
 * reports nothing.
 */
test("unknown and duplicate fields are detected", async (t, api, namespace) => {
  const collection = `/apis/apps/v1/namespaces/${namespace}/deployments`;
  const text = JSON.stringify(deployment("fv")).replace(
    '"spec":{',
    '"spec":{"unknown1":"val1","unknownDupe":"valDupe","unknownDupe":"valDupe2","paused":true,"paused":false,"replicas":1,',
  );
  const strict = await api.call("POST", `${collection}?fieldManager=mgr&fieldValidation=Strict`, text);
  t.equal(strict.code, 400);
  const short = text.replace(/"unknownDupe":"valDupe","unknownDupe":"valDupe2",/, "");
  t.match(
    (await api.call("POST", `${collection}?fieldManager=mgr&fieldValidation=Strict`, short, untyped)).body["message"],
    'strict decoding error: unknown field "spec.unknown1", duplicate field "spec.paused"',
  );
  for (const said of [
    'unknown field "spec.unknown1"',
    'unknown field "spec.unknownDupe"',
    'duplicate field "spec.paused"',
  ])
    t.match(strict.body["message"], said);
  const warned = await api.call("POST", `${collection}?fieldValidation=Warn`, text);
  t.equal(warned.code, 201);
  const warnings = String(warned.headers["warning"]);
  for (const said of ["spec.unknown1", "spec.unknownDupe", "duplicate field"]) t.match(warnings, said);
  await api.delete(`${collection}/fv`);
  const ignored = await api.call("POST", `${collection}?fieldValidation=Ignore`, text);
  t.hasStrict([ignored.code, ignored.headers["warning"]], [201, undefined]);
  const patchText = '{"spec":{"unknown1":"val1","paused":true,"paused":false}}';
  const headers = { "content-type": patchTypes.merge };
  const patched = await api.call("PATCH", `${collection}/fv?fieldValidation=Strict`, patchText, headers);
  t.match([patched.code >= 400, patched.body["message"]], [true, /unknown field "spec\.unknown1"/], "a patch too");
  const put = await api.call("PUT", `${collection}/fv?fieldValidation=Strict`, text);
  t.match([put.code, put.body["message"]], [400, /unknown field "spec\.unknown1"/], "and an update");
  const apply = `apiVersion: apps/v1\nkind: Deployment\nmetadata: {name: fv}\nspec: {unknown1: val1}\n`;
  const query = "fieldManager=field_validation_mgr&fieldValidation=Strict";
  const applied = await api.call("PATCH", `${collection}/fv?${query}`, apply, { "content-type": patchTypes.apply });
  t.match([applied.code >= 400, applied.body["message"]], [true, /unknown1/], "and an apply");
});

test("unknown metadata fields are detected", async (t, api, namespace) => {
  const collection = `/apis/apps/v1/namespaces/${namespace}/deployments`;
  const text = JSON.stringify(deployment("meta"))
    .replace('"metadata":{"name":"meta"', '"metadata":{"unknownMeta":"foo","name":"meta"')
    .replace('"metadata":{"labels"', '"metadata":{"unknownEmbedded":"bar","labels"');
  const { code, body } = await api.call("POST", `${collection}?fieldValidation=Strict`, text, untyped);
  t.equal(code, 400);
  t.match(body["message"], 'strict decoding error: unknown field "metadata.unknownMeta"');
  t.match(body["message"], 'unknown field "spec.template.metadata.unknownEmbedded"');
});
