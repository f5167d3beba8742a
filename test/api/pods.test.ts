// Pod behaviour that only the API server decides: classes, sysctls, tokens and field validation.
import type { JsonObject } from "@triarch/apimachinery";
import type { Test } from "tap";
import { patchTypes, type ApiClient } from "./api-client.ts";
import { conformance } from "./conformance.ts";

const pods = (namespace: string): string => `/api/v1/namespaces/${namespace}/pods`;
const pod = (name: string, spec: JsonObject, metadata: JsonObject = {}): JsonObject => ({
  apiVersion: "v1",
  kind: "Pod",
  metadata: { name, ...metadata },
  spec: { containers: [{ name: "c", image: "i" }], ...spec },
});

async function qosClass(t: Test, api: ApiClient, namespace: string): Promise<void> {
  const resources = { requests: { cpu: "100m", memory: "100Mi" }, limits: { cpu: "100m", memory: "100Mi" } };
  await api.create(pods(namespace), pod("qos", { containers: [{ name: "agnhost", image: "i", resources }] }));
  t.hasStrict(await api.get(`${pods(namespace)}/qos`), { status: { qosClass: "Guaranteed" } });
}

async function invalidSysctls(t: Test, api: ApiClient, namespace: string): Promise<void> {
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
}

/** Tests all nine combinations: the pod's setting takes precedence over the service account's. */
async function automount(t: Test, api: ApiClient, namespace: string): Promise<void> {
  const accounts = `/api/v1/namespaces/${namespace}/serviceaccounts`;
  const account = (name: string, automountServiceAccountToken: boolean): JsonObject => ({
    apiVersion: "v1",
    kind: "ServiceAccount",
    metadata: { name },
    automountServiceAccountToken,
  });
  for (const [name, mounts] of [
    ["mount", true],
    ["nomount", false],
  ] as const)
    await api.create(accounts, account(name, mounts));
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
}

async function rejectsRuntimeClass(
  t: Test,
  api: ApiClient,
  namespace: string,
  runtimeClassName: string,
): Promise<void> {
  for (const path of [`${pods(namespace)}?dryRun=All`, pods(namespace)]) {
    const { code, body } = await api.call("POST", path, pod("runtime", { runtimeClassName }));
    t.hasStrict([code, body["reason"]], [403, "Forbidden"], path);
  }
}

async function deletedRuntimeClass(t: Test, api: ApiClient, namespace: string): Promise<void> {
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
  await rejectsRuntimeClass(t, api, namespace, name);
}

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
async function unknownAndDuplicateFields(t: Test, api: ApiClient, namespace: string): Promise<void> {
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
}

async function unknownMetadata(t: Test, api: ApiClient, namespace: string): Promise<void> {
  const collection = `/apis/apps/v1/namespaces/${namespace}/deployments`;
  const text = JSON.stringify(deployment("meta"))
    .replace('"metadata":{"name":"meta"', '"metadata":{"unknownMeta":"foo","name":"meta"')
    .replace('"metadata":{"labels"', '"metadata":{"unknownEmbedded":"bar","labels"');
  const { code, body } = await api.call("POST", `${collection}?fieldValidation=Strict`, text, untyped);
  t.equal(code, 400);
  t.match(body["message"], 'strict decoding error: unknown field "metadata.unknownMeta"');
  t.match(body["message"], 'unknown field "spec.template.metadata.unknownEmbedded"');
}

await conformance({
  "Pods Extended": [
    {
      name: "Pods Set QOS Class should be set on Pods with matching resource requests and limits for memory and cpu",
      steps: qosClass,
    },
  ],
  Sysctls: [{ name: "should reject invalid sysctls [LinuxOnly]", steps: invalidSysctls }],
  ServiceAccounts: [{ name: "should allow opting out of API token automount", steps: automount }],
  RuntimeClass: [
    {
      name: "should reject a Pod requesting a non-existent RuntimeClass",
      steps: (t, api, namespace) => rejectsRuntimeClass(t, api, namespace, `${namespace}-nonexistent`),
    },
    { name: "should reject a Pod requesting a deleted RuntimeClass", steps: deletedRuntimeClass },
  ],
  FieldValidation: [
    { name: "should detect unknown and duplicate fields of a typed object", steps: unknownAndDuplicateFields },
    { name: "should detect unknown metadata fields of a typed object", steps: unknownMetadata },
  ],
});
