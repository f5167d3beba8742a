// LimitRanges: defaults and rejections.
import t from "tap";
import { type JsonObject, listAt, objectAt } from "@triarch/apimachinery";
import { podViolations } from "../src/admission/limit-checks.ts";
import { type TestResponse, pod, startTestServer } from "./support/test-server.ts";

const pods = "/api/v1/namespaces/default/pods";
const limitRanges = "/api/v1/namespaces/default/limitranges";
const containersOf = (response: TestResponse, list = "containers") =>
  listAt(objectAt(response.body, "spec") ?? {}, list);
const limitRange = (name: string, ...limits: JsonObject[]): JsonObject => ({ metadata: { name }, spec: { limits } });

t.test("containers get the defaults of their namespace, and an annotation says which", async (t) => {
  const server = await startTestServer();
  t.teardown(() => server.close());
  const { call } = server;
  const limits = { default: { cpu: "500m", memory: "1Gi" }, defaultRequest: { memory: "1Gi", cpu: "100m" } };
  t.equal((await call("POST", limitRanges, limitRange("l", { type: "Container", ...limits }))).statusCode, 201);
  const containers = [
    { name: "bare", image: "i" },
    { name: "sized", image: "i", resources: { limits: { cpu: "1" }, requests: { memory: "5Mi" } } },
    { name: "full", image: "i", resources: { limits: limits.default, requests: limits.default } },
  ];
  const made = await call("POST", pods, pod("a", { containers, initContainers: [{ name: "init", image: "i" }] }));
  const all = { limits: limits.default, requests: limits.defaultRequest };
  t.match(containersOf(made), [
    { resources: all },
    { resources: { limits: { cpu: "1", memory: "1Gi" }, requests: { cpu: "1", memory: "5Mi" } } },
    { resources: { requests: { cpu: "500m" } } },
  ]);
  t.match(containersOf(made, "initContainers"), [{ resources: all }]);
  const text =
    "LimitRanger plugin set: cpu, memory request for container bare; cpu, memory limit for container bare; " +
    "memory limit for container sized; " +
    "cpu, memory request for init container init; cpu, memory limit for init container init";
  t.match(made.body, { metadata: { annotations: { "kubernetes.io/limit-ranger": text } } });
});

t.test("pods and claims outside their limits are rejected, also on resize", async (t) => {
  const server = await startTestServer();
  t.teardown(() => server.close());
  const { call } = server;
  const rejection = (message: string): object => ({ statusCode: 403, body: { reason: "Forbidden", message } });
  const storage = { type: "PersistentVolumeClaim", min: { storage: "1Gi" }, max: { storage: "2Gi" } };
  await call("POST", limitRanges, limitRange("l", { type: "Pod", max: { cpu: "1" } }, storage));

  const sized = (cpu: string): JsonObject => ({ name: "c", image: "i", resources: { limits: { cpu } } });
  const together = pod("a", { containers: [sized("600m"), { ...sized("600m"), name: "d" }] });
  const tooMuch = 'pods "a" is forbidden: maximum cpu usage per Pod is 1, but limit is 1200m';
  t.match(await call("POST", pods, together), rejection(tooMuch));
  t.equal((await call("POST", pods, pod("a", { containers: [sized("1")] }))).statusCode, 201);
  const patch = { "content-type": "application/strategic-merge-patch+json" };
  const resources = { limits: { cpu: "2" }, requests: { cpu: "2" } };
  const larger = JSON.stringify({ spec: { containers: [{ name: "c", resources }] } });
  const resized = await call("PATCH", `${pods}/a/resize`, larger, patch);
  t.match(resized, rejection('pods "a" is forbidden: maximum cpu usage per Pod is 1, but limit is 2'));

  const claim = (size: string): JsonObject => ({
    metadata: { name: "c" },
    spec: { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: size } } },
  });
  const claims = "/api/v1/namespaces/default/persistentvolumeclaims";
  const rule = 'persistentvolumeclaims "c" is forbidden: ';
  const usage = "storage usage per PersistentVolumeClaim is";
  t.match(await call("POST", claims, claim("1Mi")), rejection(`${rule}minimum ${usage} 1Gi, but request is 1Mi`));
  t.match(await call("POST", claims, claim("3Gi")), rejection(`${rule}maximum ${usage} 2Gi, but request is 3Gi`));
  t.equal((await call("POST", claims, claim("2Gi"))).statusCode, 201);
});

t.test("each violated limit has its own message", (t) => {
  const said = (limit: JsonObject, resources: JsonObject, more: JsonObject = {}): readonly string[] => {
    const spec = { containers: [{ name: "c", resources }], ...more };
    return podViolations({ spec }, [{ type: "Container", ...limit }]);
  };
  const [one, two] = [{ cpu: "1" }, { cpu: "2" }];
  const [least, most] = ["minimum cpu usage per Container is 2", "maximum cpu usage per Container is 1"];
  const apart = "cpu max limit to request ratio per Container is 2, but";
  t.same(said({ min: two }, {}), [`${least}.  No request is specified`]);
  t.same(said({ min: two }, { requests: one, limits: one }), [`${least}, but request is 1`]);
  t.same(said({ min: two }, { requests: two, limits: one }), [`${least}, but limit is 1`]);
  t.same(said({ max: one }, { requests: one }), [`${most}.  No limit is specified`]);
  t.same(said({ max: one }, { requests: two, limits: two }), [`${most}, but limit is 2`]);
  t.same(said({ max: one }, { requests: two, limits: one }), [`${most}, but request is 2`]);
  const ratio = { maxLimitRequestRatio: two };
  t.same(said(ratio, { limits: one }), [`${apart} no request is specified or request is 0`]);
  t.same(said(ratio, { requests: one }), [`${apart} no limit is specified or limit is 0`]);
  t.same(said(ratio, { requests: { cpu: "400m" }, limits: one }), [`${apart} provided ratio is 2.500000`]);
  t.same(said(ratio, { requests: one, limits: two }), []);
  const asPod = { type: "Pod", min: two };
  t.same(said(asPod, { requests: one }, { resources: { requests: two } }), [], "what the pod says as a whole counts");
  t.same(said({ type: "PersistentVolumeClaim", min: two }, {}), []);
  t.end();
});
