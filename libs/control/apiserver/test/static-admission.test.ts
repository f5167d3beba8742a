// Webhooks and policies from the `staticManifestsDir` of an admission configuration file.
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { systemPlatform } from "@triarch/platform";
import { waitFor } from "@triarch/test-support";
import { parseStaticFiles } from "../src/configuration/static-manifests.ts";
import { configMap, startTestServer } from "./support/test-server.ts";
import { startWebhook } from "./support/test-webhook.ts";

const apiVersion = "admissionregistration.k8s.io/v1";
const maps = "/api/v1/namespaces/default/configmaps";
const rule = (resource: string) => ({
  operations: ["CREATE"],
  apiGroups: ["*"],
  apiVersions: ["*"],
  resources: [resource],
});
const documents = (...objects: object[]): string => objects.map((object) => JSON.stringify(object)).join("\n---\n");

function policy(kind: string, spec: object, bindingSpec: object = {}, name = "p.static.k8s.io"): [object, object] {
  return [
    { apiVersion, kind, metadata: { name }, spec },
    { apiVersion, kind: `${kind}Binding`, metadata: { name }, spec: { policyName: name, ...bindingSpec } },
  ];
}

function forbidding(name: string, spec: object = {}): [object, object] {
  const validations = [{ expression: `object.metadata.name != "${name}"` }];
  const matchConstraints = { resourceRules: [rule("*")] };
  return policy(
    "ValidatingAdmissionPolicy",
    { matchConstraints, validations, ...spec },
    { validationActions: ["Deny"] },
  );
}

function webhooks(kind: string, name: string, clientConfig: object, resource = "secrets"): object {
  const hook = {
    name: "a.example.com",
    clientConfig,
    rules: [rule(resource)],
    sideEffects: "None",
    admissionReviewVersions: ["v1"],
  };
  return { apiVersion, kind: `${kind}WebhookConfiguration`, metadata: { name }, webhooks: [hook] };
}

function writeConfiguration(folder: string, ...plugins: string[]): string {
  const entries = plugins.map((name) => {
    const kind = name.endsWith("Webhook") ? "WebhookAdmissionConfiguration" : `${name}Configuration`;
    return {
      name,
      configuration: { apiVersion: "apiserver.config.k8s.io/v1", kind, staticManifestsDir: join(folder, name) },
    };
  });
  const file = join(folder, "admission.json");
  writeFileSync(
    file,
    documents({ apiVersion: "apiserver.config.k8s.io/v1", kind: "AdmissionConfiguration", plugins: entries }),
  );
  return file;
}

t.test("static objects apply first, guard the admission API, and follow their files", async (t) => {
  const calls: string[] = [];
  const hook = async (name: string) =>
    (await startWebhook(t, () => (calls.push(name), { allowed: true }))).clientConfig;
  const labelling = policy("MutatingAdmissionPolicy", {
    matchConstraints: { resourceRules: [rule("configmaps")] },
    reinvocationPolicy: "Never",
    mutations: [
      {
        patchType: "ApplyConfiguration",
        applyConfiguration: { expression: 'Object{metadata: Object.metadata{labels: {"by": "file"}}}' },
      },
    ],
  });
  const directories = {
    ValidatingAdmissionPolicy: { "p.yaml": documents(...forbidding("bad")), "notes.txt": "ignored" },
    MutatingAdmissionPolicy: { "p.json": documents({ apiVersion: "v1", kind: "List", items: labelling }) },
    MutatingAdmissionWebhook: {
      "w.yml": documents(webhooks("Mutating", "z.static.k8s.io", await hook("static mutating"))),
    },
    ValidatingAdmissionWebhook: {
      "w.yml": documents(
        webhooks("Validating", "z.static.k8s.io", await hook("guard"), "mutatingwebhookconfigurations"),
      ),
    },
  };
  const folder = t.testdir(directories);
  const server = await startTestServer({
    admission: { configFile: writeConfiguration(folder, ...Object.keys(directories)) },
  });
  t.teardown(() => server.close());
  const { call } = server;
  const isDenied = async (name: string) =>
    (await call("POST", `${maps}?dryRun=All`, configMap(name))).statusCode === 422;

  t.has((await call("POST", maps, configMap("good"))).body, { metadata: { labels: { by: "file" } } });
  t.match((await call("POST", maps, configMap("bad"))).text, "ValidatingAdmissionPolicy 'p.static.k8s.io'");
  const configurations = `/apis/${apiVersion}/mutatingwebhookconfigurations`;
  t.same((await call("GET", configurations)).body["items"], []);
  const stored = await hook("stored mutating");
  t.match((await call("POST", configurations, webhooks("Mutating", "bad", stored))).text, "denied request");
  await call("POST", configurations, webhooks("Mutating", "a", stored));
  await call("GET", configurations);
  await call("POST", "/api/v1/namespaces/default/secrets", { metadata: { name: "s" } });
  t.same(calls, ["guard", "static mutating", "stored mutating"]);

  const file = join(folder, "ValidatingAdmissionPolicy", "p.yaml");
  writeFileSync(file, "kind: [");
  await waitFor(async () => /reloads_total\{[^}]*failure/.test((await call("GET", "/metrics")).text), {
    what: "the reload fails",
  });
  t.ok(await isDenied("bad"), "an invalid edit changes nothing");
  writeFileSync(file, documents(...forbidding("worse")));
  await waitFor(() => isDenied("worse"), { what: "the edit applies" });
  t.notOk(await isDenied("bad"));
});

t.test("a server does not start without its directory", async (t) => {
  const configFile = writeConfiguration(t.testdir(), "ValidatingAdmissionPolicy");
  await t.rejects(startTestServer({ admission: { configFile } }), /create the directory on every server/);
});

t.test("invalid manifests are rejected with their file", async (t) => {
  const [valid, binding] = forbidding("bad");
  const service = { service: { namespace: "n", name: "s" } };
  for (const [plugin, objects, problem] of [
    ["Policy", [{ ...valid, metadata: { name: "p" } }], 'must have a name ending with ".static.k8s.io"'],
    ["Policy", [valid, valid], "is also in /f.yaml"],
    ["Policy", [binding], "which is not in this directory"],
    [
      "Policy",
      forbidding("bad", { paramKind: { apiVersion: "v1", kind: "ConfigMap" } }),
      "spec.paramKind is not supported",
    ],
    ["Policy", forbidding("bad", { validation: [] }), 'unknown field "spec.validation"'],
    ["Policy", forbidding("bad", { validations: [{ expression: "((" }] }), "spec.validations[0].expression"],
    ["Webhook", [valid], "takes only ValidatingWebhookConfiguration"],
    ["Webhook", [webhooks("Validating", "w.static.k8s.io", service)], "clientConfig.service is not supported"],
  ] as const) {
    const files = { hash: "", files: [{ path: "/f.yaml", content: Buffer.from(documents(...objects)) }] };
    const parsing = parseStaticFiles(
      systemPlatform,
      `ValidatingAdmission${plugin}`,
      files,
      new AbortController().signal,
    );
    await t.rejects(parsing, { message: problem }, problem);
  }
});
