// Choosing admission plugins, their configuration file, and the plugins that are off by default.
import t from "tap";
import { type JsonObject, listAt, objectAt } from "@triarch/apimachinery";
import { systemClock } from "@triarch/base";
import { systemPlatform } from "@triarch/platform";
import { waitFor } from "@triarch/test-support";
import { loadAdmission } from "../src/configuration/access-control.ts";
import { writeYaml } from "./support/review-server.ts";
import { configMap, pod, startTestServer } from "./support/test-server.ts";

const head = { apiVersion: "apiserver.config.k8s.io/v1", kind: "AdmissionConfiguration" };
const podSecurityHead = { apiVersion: "pod-security.admission.config.k8s.io/v1", kind: "PodSecurityConfiguration" };
const merge = { "content-type": "application/merge-patch+json" };
const enable = [
  "AlwaysPullImages",
  "DenyServiceExternalIPs",
  "EventRateLimit",
  "ExtendedResourceToleration",
  "LimitPodHardAntiAffinityTopology",
  "OwnerReferencesPermissionEnforcement",
  "PodNodeSelector",
  "PodTolerationRestriction",
];

const folder = t.testdir();
writeYaml(`${folder}/events.yaml`, {
  apiVersion: "eventratelimit.admission.k8s.io/v1alpha1",
  kind: "Configuration",
  limits: [{ type: "Namespace", qps: 1, burst: 2 }],
});
const configFile = writeYaml(`${folder}/admission.yaml`, {
  ...head,
  plugins: [
    { name: "EventRateLimit", path: "events.yaml" },
    {
      name: "PodNodeSelector",
      configuration: {
        podNodeSelectorPluginConfig: { clusterDefaultNodeSelector: "pool=shared", team: "pool=team,disk=ssd" },
      },
    },
    {
      name: "PodSecurity",
      configuration: {
        ...podSecurityHead,
        defaults: { enforce: "baseline", warn: "restricted", "warn-version": "v1.25" },
        exemptions: { usernames: ["trusted"], namespaces: ["kube-system"], runtimeClasses: ["sandbox"] },
      },
    },
  ],
});
let frozenMs: number | undefined;
const clock = { nowMs: () => systemClock.nowMs(), monotonicMs: () => frozenMs ?? systemClock.monotonicMs() };
const server = await startTestServer({
  admission: { enable, disable: ["DefaultTolerationSeconds"], configFile },
  clock,
});
t.teardown(() => server.close());
const { call } = server;
const path = (resource: string, namespace = "default"): string => `/api/v1/namespaces/${namespace}/${resource}`;
const tryPod = (spec: JsonObject, namespace?: string) =>
  call("POST", `${path("pods", namespace)}?dryRun=All`, pod("p", spec));
const specOf = async (spec: JsonObject, namespace?: string) =>
  objectAt((await tryPod(spec, namespace)).body, "spec") ?? {};
const rejection = (message: string) => ({ statusCode: 403, body: { message } });

t.test("Pod Security defaults and exemptions", async (t) => {
  t.match(await tryPod({ hostPID: true }), rejection('violates PodSecurity "baseline:latest"'));
  t.match(await tryPod({}), { statusCode: 201, headers: { warning: "restricted:v1.25" } });
  t.equal((await tryPod({ hostPID: true }, "kube-system")).statusCode, 201, "an exempt namespace");
  await call("POST", "/apis/node.k8s.io/v1/runtimeclasses", { metadata: { name: "sandbox" }, handler: "runsc" });
  t.equal((await tryPod({ hostPID: true, runtimeClassName: "sandbox" })).statusCode, 201, "an exempt runtime class");
  const trusted = await server.clientOf("trusted", ["system:masters"]);
  t.equal((await trusted("POST", path("pods"), pod("own", { hostPID: true }))).statusCode, 201, "an exempt user");
  await call("POST", "/api/v1/namespaces", {
    metadata: { name: "open", labels: { "pod-security.kubernetes.io/enforce": "privileged" } },
  });
  t.equal((await tryPod({ hostPID: true }, "open")).statusCode, 201, "a label overrides the default");
});

t.test("AlwaysPullImages", async (t) => {
  const containers = [{ name: "c", image: "a:1", imagePullPolicy: "Never" }];
  t.match((await call("POST", path("pods"), pod("pulls", { containers }))).body, {
    spec: { containers: [{ imagePullPolicy: "Always" }] },
  });
  const spec = { ephemeralContainers: [{ name: "debug", image: "b:1" }] };
  const patched = await call("PATCH", path("pods/pulls/ephemeralcontainers"), { spec }, merge);
  t.match(patched.body, { spec: { ephemeralContainers: [{ imagePullPolicy: "Always" }] } });
});

t.test("node selectors and tolerations", async (t) => {
  t.match(
    await specOf({}),
    { nodeSelector: { pool: "shared" }, tolerations: undefined },
    "a disabled plugin adds nothing",
  );
  const gpu = [{ name: "c", image: "a:1", resources: { limits: { "example.com/gpu": "1", cpu: "1" } } }];
  t.match(listAt(await specOf({ containers: gpu }), "tolerations"), [
    { key: "node.kubernetes.io/memory-pressure" },
    { key: "example.com/gpu" },
  ]);
  const annotations = {
    "scheduler.alpha.kubernetes.io/node-selector": "pool=team",
    "scheduler.alpha.kubernetes.io/defaultTolerations": '[{"key":"team","operator":"Exists"}]',
    "scheduler.alpha.kubernetes.io/tolerationsWhitelist": '[{"key":"team","operator":"Exists"}]',
  };
  await call("POST", "/api/v1/namespaces", { metadata: { name: "team", annotations } });
  t.match(await specOf({ nodeSelector: { disk: "ssd" } }, "team"), {
    nodeSelector: { pool: "team", disk: "ssd" },
    tolerations: [{ key: "team" }],
  });
  t.match(
    await tryPod({ nodeSelector: { pool: "other" } }, "team"),
    rejection("conflicts with its namespace node label selector"),
  );
  t.match(await tryPod({ nodeSelector: { disk: "hdd" } }, "team"), rejection("conflict with its namespace whitelist"));
  t.match(await tryPod({ tolerations: [{ operator: "Exists" }] }, "team"), rejection("pod tolerations"));
});

t.test("external IPs and anti-affinity", async (t) => {
  const service = (spec: object) => ({ metadata: { name: "s" }, spec: { ports: [{ port: 80 }], ...spec } });
  t.match(
    await call("POST", path("services"), service({ externalIPs: ["192.0.2.1"] })),
    rejection("external IPs is denied"),
  );
  t.equal((await call("POST", path("services"), service({}))).statusCode, 201);
  t.equal((await call("PATCH", path("services/s"), service({ externalIPs: ["192.0.2.1"] }), merge)).statusCode, 403);
  const apart = (topologyKey: string) => ({
    affinity: { podAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [{ topologyKey }] } },
  });
  t.match(await tryPod(apart("zone")), rejection("has TopologyKey zone"));
  t.equal((await tryPod(apart("kubernetes.io/hostname"))).statusCode, 201);
});

t.test("EventRateLimit", async (t) => {
  const send = async (namespace: string): Promise<number> => {
    const event = { metadata: { generateName: "e-" }, involvedObject: { namespace } };
    return (await call("POST", path("events", namespace), event)).statusCode;
  };
  frozenMs = systemClock.monotonicMs();
  t.strictSame(
    [await send("default"), await send("default"), await send("default"), await send("kube-system")],
    [201, 201, 429, 201],
  );
  frozenMs += 1_001;
  t.strictSame([await send("default"), await send("default")], [201, 429]);
  frozenMs = undefined;
});

t.test("OwnerReferencesPermissionEnforcement", async (t) => {
  const rbac = "/apis/rbac.authorization.k8s.io/v1/namespaces/default";
  const rules = [
    { apiGroups: [""], resources: ["configmaps"], verbs: ["create", "patch", "list"] },
    { apiGroups: [""], resources: ["secrets/finalizers"], verbs: ["update"] },
  ];
  await call("POST", `${rbac}/roles`, { metadata: { name: "r" }, rules });
  const roleRef = { apiGroup: "rbac.authorization.k8s.io", kind: "Role", name: "r" };
  await call("POST", `${rbac}/rolebindings`, {
    metadata: { name: "r" },
    roleRef,
    subjects: [{ kind: "User", name: "ann" }],
  });
  const ann = await server.clientOf("ann", []);
  await waitFor(async () => (await ann("GET", path("configmaps"))).statusCode === 200, { what: "the role counts" });
  const owned = (kind: string) => ({
    metadata: {
      name: "c",
      ownerReferences: [{ apiVersion: "v1", kind, name: "o", uid: kind, blockOwnerDeletion: true }],
    },
  });
  t.match(await ann("POST", path("configmaps"), owned("Pod")), rejection("you can't set finalizers on"));
  t.equal((await ann("POST", path("configmaps"), owned("Secret"))).statusCode, 201);
  t.equal((await ann("PATCH", path("configmaps/c"), configMap("c"), merge)).statusCode, 200);
  t.match(
    await ann("PATCH", path("configmaps/c"), { metadata: { ownerReferences: [] } }, merge),
    rejection("you can't delete"),
  );
});

t.test("invalid choices and files", async (t) => {
  const file = (plugin: object) => ({
    configFile: writeYaml(`${folder}/invalid.yaml`, { ...head, plugins: [plugin] }),
  });
  const podSecurity = (fields: object) =>
    file({ name: "PodSecurity", configuration: { ...podSecurityHead, ...fields } });
  for (const [options, problem] of [
    [() => ({ enable: ["ImagePolicyWebhook"] }), "ImagePolicyWebhook, which is not implemented"],
    [() => ({ disable: ["NodeRestriction"] }), "NodeRestriction, which cannot be disabled"],
    [() => ({ enable: ["Priority"], disable: ["Priority"] }), "which is also enabled"],
    [() => ({ enable: ["EventRateLimit"] }), "has no limits"],
    [() => file({ name: "EventRateLimit", path: "events.yaml" }), "plugins[0].name: EventRateLimit is not enabled"],
    [() => file({ name: "ResourceQuota", path: "quota.yaml" }), "plugins[0].name: must be one of"],
    [() => podSecurity({ defaults: { enforce: "strict" } }), "plugins[0].configuration: defaults.enforce: must be"],
    [() => podSecurity({ defaults: { "warn-version": "1.30" } }), 'defaults["warn-version"]: must be "latest"'],
    [() => podSecurity({ exemptions: { groups: [] } }), "exemptions.groups: unknown field"],
  ] as const) {
    await t.rejects(loadAdmission(systemPlatform, options()), { message: problem }, problem);
  }
});
