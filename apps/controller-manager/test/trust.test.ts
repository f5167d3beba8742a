// The publisher of the API servers' trust bundle and the cleaner of pod certificate requests, each with its own role.
import t from "tap";
import type { ClusterTrustBundle, PodCertificateRequest } from "@triarch/apimachinery";
import { ApiError, type KubeClient, resourceRefs, type ResourceRef } from "@triarch/client";
import { createCa, createStubRequest, issueCertificate } from "@triarch/pki";
import { FakeClock } from "@triarch/test-support";
import { startCluster } from "./support/cluster.ts";

const { clusterTrustBundles: bundleRef, podCertificateRequests: requestRef } = resourceRefs;
const validity = { nowMs: Date.now(), validityDays: 1 };
const [first, next] = [
  await createCa({ commonName: "1", ...validity }),
  await createCa({ commonName: "2", ...validity }),
];
const leaf = await issueCertificate(first, { commonName: "leaf", usages: ["server"], ...validity });
const [firstPem, nextPem] = [`${first.certificatePem.trim()}\n`, `${next.certificatePem.trim()}\n`];

t.test("the bundle holds each authority of the CA file once, and is repaired", async (t) => {
  const time = new FakeClock();
  const cluster = await startCluster({
    time,
    controllerOptions: { rootCa: `${firstPem}${firstPem}${leaf.certificatePem}` },
  });
  t.teardown(() => cluster.close());
  const bundles = async () => {
    await time.pass(1_000, cluster.settled);
    return (await cluster.client.list<ClusterTrustBundle>(bundleRef)).items;
  };
  const [published] = (await bundles()) as [ClusterTrustBundle];
  t.match(published.metadata?.name, /^kubernetes.io:kube-apiserver-serving:[0-9a-f]{24}$/);
  t.same(published.spec, { signerName: "kubernetes.io/kube-apiserver-serving", trustBundle: firstPem });
  await cluster.client.update(bundleRef, { ...published, spec: { ...published.spec, trustBundle: nextPem } });
  t.same((await bundles())[0]?.spec, published.spec);
  await cluster.client.delete(bundleRef, { name: published.metadata?.name ?? "" });
  await cluster.client.create(bundleRef, { metadata: { name: "other" }, spec: { trustBundle: nextPem } });
  t.same(
    (await bundles()).map(({ metadata }) => metadata?.name),
    [published.metadata?.name, "other"],
  );
});

t.test("the bundle appears when the API serves it, and follows a rotation", async (t) => {
  const time = new FakeClock();
  const listeners: (() => void)[] = [];
  const live = { rootCa: firstPem, isServed: false };
  const warnings: string[] = [];
  const gate = (ref: ResourceRef): void => {
    if (!live.isServed && [bundleRef.kind, requestRef.kind].includes(ref.kind)) throw new ApiError(404, { code: 404 });
  };
  const wrapClient = (client: KubeClient): KubeClient => ({
    ...client,
    list: async (ref, options) => (gate(ref), client.list(ref, options)),
  });
  const cluster = await startCluster({
    time,
    informerTimers: time,
    wrapClient,
    onLog: (line) => /"level":"(warn|error)"/.test(line) && warnings.push(line),
    controllerOptions: {
      get rootCa() {
        return live.rootCa;
      },
      onRootCaChange: (listener) => void listeners.push(listener),
    },
  });
  t.teardown(() => cluster.close());
  const contentsAfter = async (ms: number) => {
    await time.pass(ms, cluster.settled);
    return (await cluster.client.list<ClusterTrustBundle>(bundleRef)).items.map(({ spec }) => spec.trustBundle);
  };
  t.same(await contentsAfter(60_000), []);
  await t.resolves(cluster.client.get(resourceRefs.configMaps, { namespace: "default", name: "kube-root-ca.crt" }));
  live.isServed = true;
  t.same(await contentsAfter(40_000), [firstPem]);
  for (const rootCa of [firstPem + nextPem, nextPem]) {
    live.rootCa = rootCa;
    for (const listener of listeners) listener();
    t.same(await contentsAfter(1_000), [rootCa]);
  }
  t.same(warnings, []);
});

t.test("a pod's request is deleted after 15 minutes", async (t) => {
  const time = new FakeClock();
  const cluster = await startCluster({ time });
  t.teardown(() => cluster.close());
  const stubPKCS10Request = (await createStubRequest("ED25519")).requestDer.toBase64();
  const pod = {
    podName: "p",
    podUID: "1",
    serviceAccountName: "a",
    serviceAccountUID: "2",
    nodeName: "n1",
    nodeUID: "3",
  };
  await cluster.client.create<PodCertificateRequest>(requestRef, {
    metadata: { namespace: "default", name: "r" },
    spec: { ...pod, signerName: "example.com/s", stubPKCS10Request },
  });
  const countAfter = async (ms: number): Promise<number> => {
    await time.pass(ms, cluster.settled);
    return (await cluster.client.list(requestRef)).items.length;
  };
  t.same([await countAfter(899_000), await countAfter(2_000)], [1, 0]);
});
