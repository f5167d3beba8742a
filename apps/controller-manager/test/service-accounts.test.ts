import t from "tap";
import type { ConfigMap } from "@triarch/apimachinery";
import { ApiError, resourceRefs } from "@triarch/client";
import { waitFor } from "@triarch/test-support";
import { controllers } from "../src/all-controllers.ts";
import type { SharedInformers } from "../src/toolkit/shared-informers.ts";
import { startCluster } from "./support/cluster.ts";

const isNotFound = (error: unknown): boolean => error instanceof ApiError && error.code === 404;

t.test("a controller writes as its own account, also after that account is deleted", async (t) => {
  const cluster = await startCluster({});
  t.teardown(() => cluster.close());
  const { client } = cluster;
  const path = "/apis/admissionregistration.k8s.io/v1/mutatingadmissionpolic";
  const metadata = { name: "writer" };
  const rule = { apiGroups: [""], apiVersions: ["v1"], operations: ["CREATE"], resources: ["configmaps"] };
  // An annotation, because the controller removes other keys from the data.
  const expression = "Object{metadata: Object.metadata{annotations: {'writer': request.userInfo.username}}}";
  const spec = {
    matchConstraints: { resourceRules: [rule] },
    reinvocationPolicy: "Never",
    mutations: [{ patchType: "ApplyConfiguration", applyConfiguration: { expression } }],
  };
  await client.raw({ method: "POST", path: `${path}ies`, body: { metadata, spec } });
  await client.raw({ method: "POST", path: `${path}ybindings`, body: { metadata, spec: { policyName: "writer" } } });
  const probe: ConfigMap = { metadata: { namespace: "default", name: "probe" }, data: {} };
  await waitFor(
    async () =>
      (await client.create(resourceRefs.configMaps, probe, { dryRun: true })).metadata?.annotations?.["writer"],
    { retries: isNotFound },
  );

  const written = async (namespace: string) => {
    await client.create(resourceRefs.namespaces, { metadata: { name: namespace } });
    const key = { namespace, name: "kube-root-ca.crt" };
    return (await waitFor(() => client.get<ConfigMap>(resourceRefs.configMaps, key), { retries: isNotFound })).metadata
      ?.annotations?.["writer"];
  };
  const account = { namespace: "kube-system", name: "root-ca-cert-publisher" };
  const user = `system:serviceaccount:kube-system:${account.name}`;
  t.equal(await written("first"), user);
  await client.delete(resourceRefs.serviceAccounts, account);
  t.equal(await written("second"), user);

  for (const { account: name } of controllers) {
    if (name !== undefined)
      await waitFor(() => client.get(resourceRefs.serviceAccounts, { ...account, name }), { retries: isNotFound });
  }
});

t.test("an informer of one name is not shared with those that need every object", async (t) => {
  const rootCasOf = (informers: SharedInformers) => informers.named(resourceRefs.configMaps, "kube-root-ca.crt").lister;
  const cluster = await startCluster({ prepare: rootCasOf });
  t.teardown(() => cluster.close());
  const { client, informers } = cluster;
  const configMap: ConfigMap = { metadata: { namespace: "default", name: "large" }, data: { content: "x" } };
  await client.create(resourceRefs.configMaps, configMap);
  const stop = new AbortController();
  t.teardown(() => stop.abort());
  const { lister } = informers.open(resourceRefs.configMaps, stop.signal);
  t.same(Object.keys(await waitFor(() => Promise.resolve(lister.get("default/large")), { retries: isNotFound })), [
    "metadata",
  ]);
  const rootCas = rootCasOf(informers);
  await waitFor(() => Promise.resolve(rootCas.get("default/kube-root-ca.crt")), { retries: isNotFound });
  t.equal(rootCas.get("default/large"), undefined);
});
