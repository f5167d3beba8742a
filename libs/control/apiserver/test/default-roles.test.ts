import t from "tap";
import { systemClock } from "@triarch/base";
import { memoryStore } from "@triarch/etcd-server";
import { recordedLines } from "@triarch/test-support";
import { autoUpdateAnnotation, defaultRbacObjects, type RbacObject } from "../src/bootstrap/roles.ts";
import { StorageError } from "@triarch/api-storage";
import { startTestServer } from "./support/test-server.ts";

const roles = "/apis/rbac.authorization.k8s.io/v1/clusterroles";

t.test("the default roles and bindings are those of a recorded Kubernetes cluster", async (t) => {
  const summary = (objects: readonly RbacObject[]) =>
    Object.fromEntries(
      objects.map(({ kind, metadata, rules, aggregationRule, roleRef, subjects }) => [
        `${kind}/${metadata?.namespace}/${metadata?.name}`,
        { labels: metadata?.labels, grants: aggregationRule ?? rules, roleRef, subjects },
      ]),
    );
  const recorded = recordedLines("cluster-1.37/objects.jsonl")
    .map((line) => (JSON.parse(line) as { object: RbacObject }).object)
    .filter(({ metadata }) => metadata?.labels?.["kubernetes.io/bootstrapping"] === "rbac-defaults");
  const ours = defaultRbacObjects().filter(({ metadata }) => !metadata?.name?.startsWith("system:triarch:"));
  t.same(summary(ours), summary(recorded));
});

t.test("a start restores missing rules, keeps added ones and respects the opt-out", async (t) => {
  const first = await startTestServer();
  t.teardown(() => first.close());
  const rules = [{ verbs: ["get"], nonResourceURLs: ["/extra"] }];
  await first.call("PUT", `${roles}/system:kube-dns`, { metadata: { name: "system:kube-dns" }, rules });
  const metadata = { name: "system:heapster", annotations: { [autoUpdateAnnotation]: "false" } };
  await first.call("PUT", `${roles}/system:heapster`, { metadata, rules });
  const untouched = (await first.call("GET", `${roles}/system:node`)).body;
  const second = await startTestServer({ memory: first.store });
  t.teardown(() => second.close());
  t.match((await second.call("GET", `${roles}/system:kube-dns`)).body["rules"], [
    ...rules,
    { resources: ["endpoints"] },
  ]);
  t.same((await second.call("GET", `${roles}/system:heapster`)).body["rules"], rules);
  t.same((await second.call("GET", `${roles}/system:node`)).body, untouched);
});

t.test("a start survives failing writes", async (t) => {
  const memory = memoryStore({ clock: systemClock });
  const put = memory.put.bind(memory);
  const failed = new Set<string>();
  memory.put = async (request) => {
    if (failed.has(request.key) || !/clusterroles|configmaps|namespaces|endpointslices/.test(request.key))
      return put(request);
    failed.add(request.key);
    throw new StorageError({ code: "timeout", message: "the disk has stalled" });
  };
  const server = await startTestServer({ memory });
  t.teardown(() => server.close());
  t.ok(failed.has("/registry/clusterroles/view"));
  t.equal((await server.call("GET", `${roles}/view`)).statusCode, 200);
});
