// A pod's certificate and trust bundle through the real API, with the node's own permissions.
import { createPrivateKey, X509Certificate } from "node:crypto";
import { readFile, statfs } from "node:fs/promises";
import { join } from "node:path";
import t from "tap";
import { base64Bytes, encodePem, type PodCertificateRequest, timeText } from "@triarch/apimachinery";
import { resourceRefs } from "@triarch/client";
import { certificateInfo, createCa, signCsr } from "@triarch/pki";
import { waitFor } from "@triarch/test-support";
import { idle, namespace, podsOn } from "../support/pods.ts";
import { connectRuntime } from "../support/session-runtime.ts";
import { sessionRuntime, startTestNode } from "../support/test-node.ts";

const tmpfsMagic = 0x01021994;
const node = await startTestNode(sessionRuntime, "10.99.7.0/24");
const { client } = node;
const pods = podsOn(node);
t.teardown(() => node.close());

const { clusterTrustBundles: bundleRef, podCertificateRequests: requestRef } = resourceRefs;
const newCa = (commonName: string) => createCa({ commonName, nowMs: Date.now(), validityDays: 1 });
const [ca, nextCa] = [await newCa("first"), await newCa("next")];
const requests = async () => (await client.list<PodCertificateRequest>(requestRef, { namespace })).items;

async function issue(): Promise<void> {
  const request = await waitFor(async () => (await requests())[0], { what: "a request" });
  const csr = encodePem("CERTIFICATE REQUEST", base64Bytes(request.spec.stubPKCS10Request));
  // The signer backdates by five minutes, which is just more than the API accepts.
  const nowMs = Date.now() + 240_000;
  const certificateChain = await signCsr(ca, csr, { commonName: "web", usages: ["server"], nowMs, validityDays: 0.5 });
  const { notBeforeMs, notAfterMs } = certificateInfo(certificateChain);
  const status = {
    conditions: [
      { type: "Issued", status: "True", reason: "Signed", message: "", lastTransitionTime: timeText(nowMs) },
    ],
    certificateChain,
    notBefore: timeText(notBeforeMs),
    beginRefreshAt: timeText(nowMs + 3_600_000),
    notAfter: timeText(notAfterMs),
  };
  await client.update(requestRef, { ...request, status }, { subresource: "status" });
}

t.test("a pod keeps its certificate through a restart without the API, and follows its bundle", async (t) => {
  const bundle = await client.create(bundleRef, {
    metadata: { name: "roots" },
    spec: { trustBundle: ca.certificatePem },
  });
  const sources = [
    { podCertificate: { signerName: "example.com/s", keyType: "ECDSAP256", credentialBundlePath: "all" } },
    { clusterTrustBundle: { name: "roots", path: "ca" } },
  ];
  const mounts = { volumeMounts: [{ name: "tls", mountPath: "/tls" }] };
  const volumes = [{ name: "tls", projected: { sources } }];
  const [pod] = await Promise.all([pods.start("web", idle, mounts, { volumes }), issue()]);
  const folder = join(node.dataDir, "memory", pod.metadata?.uid ?? "", "volumes", "tls");
  const read = (name: string) => readFile(join(folder, name), "utf8");
  const credentials = await read("all");
  t.ok(new X509Certificate(credentials).checkPrivateKey(createPrivateKey(credentials)));
  t.equal((await statfs(folder)).type, tmpfsMagic);

  const [first] = await pods.containers("web");
  await node.stopApiServer();
  await node.stopKubelet("SIGKILL");
  await using runtime = await connectRuntime(node.clusterId);
  await runtime.stopContainer(first?.id ?? "", 0);
  node.spawnKubelet();
  await waitFor(async () => (await pods.containers("web")).find(({ id }) => id !== first?.id), {
    what: "a new container",
  });
  await node.startApiServer();
  await client.update(bundleRef, { ...bundle, spec: { trustBundle: nextCa.certificatePem } });
  await waitFor(async () => (await read("ca")).trim() === nextCa.certificatePem.trim() || undefined, {
    what: "the new bundle",
    timeoutMs: 30_000,
  });
  t.same([await read("all"), (await requests()).length], [credentials, 1]);
});
