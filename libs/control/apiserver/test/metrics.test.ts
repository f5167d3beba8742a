// The series that Kubernetes' usual rules and dashboards select, and the bounds on them.
import t from "tap";
import { Registry } from "@triarch/telemetry";
import { InflightRequests } from "../src/filters/inflight-requests.ts";
import { RequestMetrics } from "../src/filters/request-metrics.ts";
import { planAddresses } from "../src/monitoring/scrape-targets.ts";
import { parseRequestInfo } from "../src/request/request-info.ts";
import { startTestServer } from "./support/test-server.ts";

/** The sum of the series of `name` whose line has all of `parts`; undefined if there is none. */
function sum(text: string, name: string, ...parts: readonly string[]): number | undefined {
  const lines = text.split("\n").filter((line) => line.split(/[{ ]/)[0] === name);
  const values = lines
    .filter((line) => parts.every((part) => line.includes(part)))
    .map((line) => line.split(" ").at(-1));
  return values.length === 0 ? undefined : values.reduce((total, value) => total + Number(value), 0);
}

t.test("a running server", async (t) => {
  const server = await startTestServer();
  t.teardown(() => server.close());
  const admin = await server.clientOf("kubernetes-admin", ["system:masters"]);
  const configMaps = "/api/v1/namespaces/default/configmaps";
  await admin("POST", configMaps, { metadata: { name: "a" } });
  await admin("PUT", `${configMaps}/a`, { metadata: { name: "a" }, data: { key: "value" } });
  await admin("GET", configMaps);
  await admin("GET", "/api/v1/configmaps");
  const { text } = await admin("GET", "/metrics");
  const requests = (...parts: string[]) => sum(text, "apiserver_request_total", 'resource="configmaps"', ...parts);
  t.equal(requests('verb="POST"', 'scope="resource"', 'code="201"'), 1);
  t.equal(requests('verb="PUT"', 'scope="resource"'), 1);
  t.equal(requests('verb="LIST"', 'scope="namespace"'), 1);
  t.equal(requests('verb="LIST"', 'scope="cluster"'), 1);
  t.equal(sum(text, "apiserver_request_sli_duration_seconds_bucket", '"configmaps"', 'le="30"'), 4);
  t.equal(sum(text, "apiserver_client_certificate_expiration_seconds_count"), 4);
  t.equal(sum(text, "apiserver_client_certificate_expiration_seconds_bucket", 'le="0"'), 0);
  t.equal(sum(text, "apiserver_resource_objects", 'resource="namespaces"'), 4);
  t.equal(sum(text, "apiserver_storage_objects", 'resource="priorityclasses.scheduling.k8s.io"'), 2);
  t.equal(sum(text, "kubernetes_build_info", 'git_version="v1.37'), 1);
  t.ok(sum(text, "workqueue_adds_total", 'name="flowschemas"'));
  t.notMatch(text, /^go_/m);

  t.equal((await admin("GET", "/readyz/poststarthook/rbac/bootstrap-roles")).text, "ok");
  const slis = (await admin("GET", "/metrics/slis")).text;
  t.equal(sum(slis, "kubernetes_healthcheck", 'name="etcd"', 'type="readyz"'), 1);
  t.equal((await admin("GET", "/metrics/other")).statusCode, 404);
  for (const path of ["/metrics/slis", "/metrics/etcd"])
    t.equal((await server.anonymous()("GET", path)).statusCode, 403);

  const name = "v1.example.test";
  const apiServices = "/apis/apiregistration.k8s.io/v1/apiservices";
  const service = { namespace: "default", name: "missing" };
  const spec = { group: "example.test", version: "v1", groupPriorityMinimum: 1, versionPriority: 1, service };
  await admin("POST", apiServices, { metadata: { name }, spec });
  const scrapeUntil = async (holds: (text: string) => boolean): Promise<string> => {
    for (;;) {
      const response = await admin("GET", "/metrics");
      if (holds(response.text)) return response.text;
    }
  };
  const unavailable = await scrapeUntil((now) => sum(now, "aggregator_unavailable_apiservice", name) === 1);
  t.equal(sum(unavailable, "aggregator_unavailable_apiservice_total", name, "ServiceNotFound"), 1);
  await admin("DELETE", `${apiServices}/${name}`);
  await scrapeUntil((now) => !now.includes(`name="${name}"`));
});

t.test("made-up methods and names", async (t) => {
  const registry = new Registry();
  const metrics = new RequestMetrics(registry, () => 0);
  const observe = (method: string, path: string, code: number): void => {
    const info = parseRequestInfo(method, path, new URLSearchParams());
    metrics.observe({ info, code, seconds: 2, queuedSeconds: 1.5, isTerminated: code === 429 });
  };
  for (let i = 0; i < 100; i++) observe(`METHOD${i}`, "/version", 403);
  observe("GET", "/api/v1/a%22%0Ab", 403);
  observe("GET", "/api/v1/pods", 429);
  const text = await registry.metrics();
  t.equal(sum(text, "apiserver_request_total", 'verb="other"'), 100);
  t.strictSame(
    text.split("\n").filter((line) => line.includes('resource="a\\"\\nb"')).length,
    1,
    "a rejected name is escaped, and has no histograms",
  );
  t.equal(sum(text, "apiserver_request_terminations_total"), 1);
  t.equal(sum(text, "apiserver_request_sli_duration_seconds_bucket", '"pods"', 'le="1"'), 1, "without the queue");
  t.equal(sum(text, "apiserver_request_duration_seconds_bucket", '"pods"', 'le="1"'), 0);
});

t.test("requests in flight are the peak of the last second", async (t) => {
  let nowMs = 0;
  const inflight = new InflightRequests(() => nowMs);
  for (let i = 0; i < 3; i++) inflight.begin("mutating");
  for (let i = 0; i < 2; i++) inflight.end("mutating");
  nowMs = 1_500;
  t.strictSame(inflight.peaks(), { mutating: 3, readOnly: 0 });
  nowMs = 9_000;
  t.strictSame(inflight.peaks(), { mutating: 1, readOnly: 0 });
});

t.test("a server stays a scrape target while it is a member", async (t) => {
  t.strictSame(planAddresses(["a", "c"], ["a", "b", "c"], 3), { ready: ["a", "c"], notReady: ["b"] });
  t.strictSame(planAddresses(["a", "c"], ["a", "b", "c"], 2).notReady, [], "it was removed");
  t.strictSame(planAddresses(["a", "c", "d"], ["a", "b", "c"], 3).notReady, [], "it has moved");
});

t.test("only a scraper that prefers protobuf gets it", async (t) => {
  const server = await startTestServer();
  t.teardown(() => server.close());
  const protobuf = "application/vnd.google.protobuf;proto=io.prometheus.client.MetricFamily;encoding=delimited";
  const typeFor = async (accept: string) =>
    (await server.call("GET", "/metrics", undefined, { accept })).headers["content-type"];
  t.match(await typeFor(`${protobuf};q=0.6,text/plain;q=0.5`), "encoding=delimited");
  t.match(await typeFor(`${protobuf};q=0.4,text/plain;q=0.5`), "text/plain");
});
