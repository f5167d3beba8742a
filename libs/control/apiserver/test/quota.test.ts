// ResourceQuotas: an object is charged before it is stored, and a rejected one changes nothing.
import t from "tap";
import { type JsonObject, objectAt } from "@triarch/apimachinery";
import { configMap, pod, startTestServer, type TestClient } from "./support/test-server.ts";

const namespace = "/api/v1/namespaces/default";
const quotas = `${namespace}/resourcequotas`;
const configMaps = `${namespace}/configmaps`;
const mergePatch = { "content-type": "application/merge-patch+json" };
const rejection = (message: string): object => ({ statusCode: 403, body: { reason: "Forbidden", message } });

/** A quota as the quota controller leaves it when there is nothing yet. */
async function makeQuota(call: TestClient, name: string, hard: JsonObject, spec: JsonObject = {}): Promise<void> {
  await call("POST", quotas, { metadata: { name }, spec: { hard, ...spec } });
  const used = Object.fromEntries(Object.keys(hard).map((item) => [item, "0"]));
  await call("PATCH", `${quotas}/${name}/status`, JSON.stringify({ status: { hard, used } }), mergePatch);
}

async function usedOf(call: TestClient, name: string): Promise<JsonObject | undefined> {
  return objectAt(objectAt((await call("GET", `${quotas}/${name}`)).body, "status") ?? {}, "used");
}

t.test("concurrent creates do not exceed the quota", async (t) => {
  const server = await startTestServer();
  t.teardown(() => server.close());
  const { call } = server;
  await makeQuota(call, "few", { configmaps: "3" });
  await makeQuota(call, "many", { "count/configmaps": "100" });
  const names = Array.from({ length: 8 }, (_, i) => `c${i}`);
  const codes = (await Promise.all(names.map((name) => call("POST", configMaps, configMap(name))))).map(
    ({ statusCode }) => statusCode,
  );
  t.same(codes.sort(), [201, 201, 201, 403, 403, 403, 403, 403]);
  t.same(await usedOf(call, "few"), { configmaps: "3" });
  t.same(
    await usedOf(call, "many"),
    { "count/configmaps": "3" },
    "a request that one quota rejects is not charged to another",
  );
});

t.test("a request that one quota rejects is not charged to the others in its batch", async (t) => {
  const server = await startTestServer();
  t.teardown(() => server.close());
  const { call } = server;
  const services = `${namespace}/services`;
  await makeQuota(call, "all", { services: "2" });
  await makeQuota(call, "balanced", { "services.loadbalancers": "0" });
  const service = (name: string, type: string): JsonObject => ({
    metadata: { name },
    spec: { type, ports: [{ port: 80 }] },
  });
  const types = ["LoadBalancer", "ClusterIP", "LoadBalancer", "ClusterIP", "LoadBalancer"];
  const made = await Promise.all(types.map((type, i) => call("POST", services, service(`s${i}`, type))));
  t.same(
    made.map(({ statusCode }) => statusCode),
    [403, 201, 403, 201, 403],
  );
  t.same(await usedOf(call, "all"), { services: "2" });
});

t.test("a dry run is checked but not charged", async (t) => {
  const server = await startTestServer();
  t.teardown(() => server.close());
  const { call } = server;
  await makeQuota(call, "q", { configmaps: "1" });
  t.equal((await call("POST", `${configMaps}?dryRun=All`, configMap("a"))).statusCode, 201);
  t.same(await usedOf(call, "q"), { configmaps: "0" });
  t.equal((await call("POST", configMaps, configMap("a"))).statusCode, 201);
  const full = "exceeded quota: q, requested: configmaps=1, used: configmaps=1, limited: configmaps=1";
  t.match(
    await call("POST", `${configMaps}?dryRun=All`, configMap("b")),
    rejection(`configmaps "b" is forbidden: ${full}`),
  );
  const apply = { "content-type": "application/apply-patch+yaml" };
  const applied = { apiVersion: "v1", kind: "ConfigMap", ...configMap("b") };
  const made = await call("PATCH", `${configMaps}/b?fieldManager=t`, JSON.stringify(applied), apply);
  t.match(made, rejection(`configmaps "b" is forbidden: ${full}`));
  t.equal((await call("PUT", `${configMaps}/a`, configMap("a", { b: "2" }))).statusCode, 200, "changes take nothing");
});

t.test("pods must specify counted resources, and are charged on create and resize", async (t) => {
  const server = await startTestServer();
  t.teardown(() => server.close());
  const { call } = server;
  const pods = `${namespace}/pods`;
  await makeQuota(call, "q", { "requests.cpu": "1", "limits.memory": "2Gi" }, { scopes: ["NotTerminating"] });
  const sized = (cpu: string, memory: string): JsonObject => {
    return { name: "c", image: "i", resources: { requests: { cpu }, limits: { cpu: "2", memory } } };
  };
  const bare = pod("a", { containers: [{ name: "c", image: "i" }] });
  const unsaid = "failed quota: q: must specify limits.memory for: c; requests.cpu for: c";
  t.match(await call("POST", pods, bare), rejection(`pods "a" is forbidden: ${unsaid}`));
  const short = pod("short", { containers: [{ name: "c", image: "i" }], activeDeadlineSeconds: 5 });
  t.equal((await call("POST", pods, short)).statusCode, 201, "out of the quota's scope");

  t.equal((await call("POST", pods, pod("a", { containers: [sized("600m", "1Gi")] }))).statusCode, 201);
  const exceeded = (wanted: string): string =>
    `exceeded quota: q, requested: requests.cpu=${wanted}, used: requests.cpu=600m, limited: requests.cpu=1`;
  const second = await call("POST", pods, pod("b", { containers: [sized("500m", "1Gi")] }));
  t.match(second, rejection(`pods "b" is forbidden: ${exceeded("500m")}`));

  const resize = (cpu: string) => {
    const body = JSON.stringify({ spec: { containers: [{ name: "c", resources: { requests: { cpu } } }] } });
    return call("PATCH", `${pods}/a/resize`, body, { "content-type": "application/strategic-merge-patch+json" });
  };
  t.match(await resize("1200m"), rejection(`pods "a" is forbidden: ${exceeded("600m")}`));
  t.equal((await resize("900m")).statusCode, 200);
  t.match(await usedOf(call, "q"), { "requests.cpu": "900m", "limits.memory": "1Gi" });
});

t.test("a quota without usage rejects everything, and a deleted one nothing", async (t) => {
  const server = await startTestServer();
  t.teardown(() => server.close());
  const { call } = server;
  await call("POST", quotas, { metadata: { name: "q" }, spec: { hard: { configmaps: "1" } } });
  t.equal((await call("POST", configMaps, configMap("first"))).statusCode, 201, "without a status it limits nothing");
  const hard = JSON.stringify({ status: { hard: { configmaps: "1" } } });
  await call("PATCH", `${quotas}/q/status`, hard, mergePatch);
  const unknown = 'configmaps "a" is forbidden: status unknown for quota: q, resources: configmaps';
  t.match(await call("POST", configMaps, configMap("a")), rejection(unknown));
  await call("DELETE", `${quotas}/q`);
  t.equal((await call("POST", configMaps, configMap("a"))).statusCode, 201);
});
