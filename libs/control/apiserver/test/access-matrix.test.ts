// The authorization matrix, over real connections with client certificates.
import t from "tap";
import { bootstrapTokenSecret, generateBootstrapToken } from "@triarch/auth";
import { systemPlatform as platform } from "@triarch/platform";
import { pod, startTestServer, type TestClient } from "./support/test-server.ts";

const server = await startTestServer();
t.teardown(() => server.close());
const core = "/api/v1/namespaces/default";
const rbac = "/apis/rbac.authorization.k8s.io/v1";
const leases = "/apis/coordination.k8s.io/v1/namespaces";

async function create(path: string, object: object): Promise<void> {
  const { statusCode, text } = await server.call("POST", path, object);
  if (statusCode !== 201) throw new Error(text);
}

async function bootstrapper(groups: string[], expiresAtMs?: number): Promise<TestClient> {
  const token = generateBootstrapToken({ platform });
  await create("/api/v1/namespaces/kube-system/secrets", bootstrapTokenSecret(token, { groups, expiresAtMs }));
  return (method, path, body) => server.call(method, path, body, { authorization: `Bearer ${token.token}` });
}

const volumes = [
  { name: "a", secret: { secretName: "used" } },
  { name: "b", persistentVolumeClaim: { claimName: "data" } },
  {
    name: "c",
    projected: {
      sources: [{ configMap: { name: "settings" } }, { serviceAccountToken: { audience: "vault", path: "t" } }],
    },
  },
];
await create(`${core}/pods`, pod("p", { nodeName: "n1", volumes, imagePullSecrets: [{ name: "pull" }] }));
const clients: Record<string, TestClient> = {
  anonymous: server.anonymous(),
  bootstrap: await bootstrapper(["system:bootstrappers:agents"]),
  n1: await server.clientOf("system:node:n1", ["system:nodes"]),
  n2: await server.clientOf("system:node:n2", ["system:nodes"]),
  scheduler: await server.clientOf("system:kube-scheduler", []),
  manager: await server.clientOf("system:kube-controller-manager", []),
  proxy: await server.clientOf("system:kube-proxy", []),
  balancer: await server.clientOf("system:triarch-balancer", []),
  kubeletClient: await server.clientOf("kube-apiserver-kubelet-client", []),
};
for (const name of ["view", "edit", "admin"]) {
  await create(`${rbac}/namespaces/default/rolebindings`, {
    metadata: { name },
    roleRef: { kind: "ClusterRole", name },
    subjects: [{ kind: "User", name }],
  });
  clients[name] = await server.clientOf(name, []);
}

const tokenFor = (audience: string) => ({
  spec: { audiences: [audience], boundObjectRef: { apiVersion: "v1", kind: "Pod", name: "p" } },
});

/** Each row lists all identities that are allowed. Writes are invalid or miss their target, so rows are independent. */
const matrix: readonly (readonly [method: string, path: string, allowed: string, body?: object])[] = [
  ["GET", "/version", Object.keys(clients).join(" ")],
  ["GET", "/metrics", ""],
  ["GET", "/api/v1/secrets", "manager"],
  ["GET", "/api/v1/secrets?fieldSelector=metadata.name=used", "manager"],
  ["GET", "/api/v1/namespaces/kube-system/secrets/used", "manager"],
  ["GET", `${core}/secrets`, "manager edit admin"],
  ["GET", `${core}/secrets/other`, "manager edit admin"],
  ["GET", `${core}/secrets/used`, "n1 manager edit admin"],
  ["GET", `${core}/secrets/pull`, "n1 manager edit admin"],
  ["GET", `${core}/secrets?fieldSelector=metadata.name=used`, "n1 manager edit admin"],
  ["GET", `${core}/secrets?fieldSelector=metadata.name!=used`, "manager edit admin"],
  ["GET", `${core}/secrets?fieldSelector=type!=a%5C,metadata.name=used`, "manager edit admin"],
  ["DELETE", `${core}/secrets/used`, "manager edit admin"],
  ["GET", `${core}/configmaps/settings`, "n1 manager view edit admin"],
  ["GET", `${core}/configmaps/used`, "manager view edit admin"],
  ["GET", `${core}/persistentvolumeclaims/data`, "n1 scheduler manager view edit admin"],
  ["GET", "/api/v1/pods", "scheduler manager proxy"],
  ["GET", "/api/v1/pods?fieldSelector=spec.nodeName=n2", "n2 scheduler manager proxy"],
  ["GET", `${core}/pods/p`, "n1 scheduler manager proxy view edit admin"],
  ["POST", `${core}/pods/p/binding`, "scheduler", {}],
  ["POST", `${core}/pods/p/eviction?dryRun=All`, "n1 manager edit admin", { metadata: { name: "p" } }],
  ["POST", `${core}/serviceaccounts/default/token`, "n1 manager edit admin", tokenFor("vault")],
  ["POST", `${core}/serviceaccounts/default/token`, "manager edit admin", tokenFor("other")],
  ["PUT", "/api/v1/nodes/n1/status", "n1 manager", {}],
  ["DELETE", "/api/v1/nodes/n1", "manager"],
  ["POST", "/api/v1/nodes/n1/proxy/run", "kubeletClient", {}],
  ["PUT", `${leases}/kube-node-lease/leases/n1`, "n1 manager", {}],
  ["PUT", `${leases}/kube-system/leases/kube-scheduler`, "scheduler manager", {}],
  ["PUT", `${leases}/default/leases/operator`, "manager edit admin", {}],
  ["GET", "/apis/apps/v1/namespaces/default/controllerrevisions", "manager view edit admin"],
  ["GET", "/apis/discovery.k8s.io/v1/endpointslices", "n1 n2 scheduler manager proxy balancer"],
  ["GET", "/apis/networking.k8s.io/v1/networkpolicies", "manager proxy"],
  ["POST", `${rbac}/namespaces/default/roles`, "admin", {}],
  ["POST", `${rbac}/clusterrolebindings`, "", {}],
];

t.test("identities, verbs and resources", async (t) => {
  for (const [method, path, expected, body] of matrix) {
    const allowed: string[] = [];
    for (const [name, call] of Object.entries(clients)) {
      if ((await call(method, path, body)).statusCode !== 403) allowed.push(name);
    }
    t.equal(allowed.join(" "), expected, `${method} ${path}`);
  }
});

t.test("a node loses access when its pod is deleted", async (t) => {
  await server.call("DELETE", `${core}/pods/p?gracePeriodSeconds=0`);
  await server.call("GET", `${core}/pods`);
  t.match(await clients["n1"]?.("GET", `${core}/secrets/used`), { statusCode: 403 });
});

t.test("unknown, expired and over-privileged bootstrap tokens are rejected", async (t) => {
  t.equal((await (await bootstrapper([], 1))("GET", "/api")).statusCode, 401);
  t.equal((await (await bootstrapper(["system:masters"]))("GET", "/api")).statusCode, 401);
  const authorization = `Bearer ${generateBootstrapToken({ platform }).token}`;
  t.equal((await server.call("GET", "/api", undefined, { authorization })).statusCode, 401);
});
