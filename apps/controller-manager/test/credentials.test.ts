// The CSR and token controllers against a real API server, with the controller manager's own permissions.
import { join } from "node:path";
import t from "tap";
import type { CertificateSigningRequest as Csr, Secret } from "@triarch/apimachinery";
import { bootstrapTokenSecret, generateBootstrapToken } from "@triarch/auth";
import { resourceRefs } from "@triarch/client";
import { certificateInfo, createCsr, ensureCa, ensureSigningKey, isIssuedBy } from "@triarch/pki";
import { systemPlatform as platform } from "@triarch/platform";
import { waitFor } from "@triarch/test-support";
import { csrRef } from "../src/credentials/csr-controllers.ts";
import { csrDeleteAtMs, csrPhase, nodeClientSigner } from "../src/credentials/csr-policy.ts";
import { startCluster } from "./support/cluster.ts";

const pki = t.testdir();
const ca = await ensureCa(pki, "ca", { commonName: "ca", nowMs: Date.now(), validityDays: 1 }, { platform });
const credentials = {
  clusterSigningCertFile: join(pki, "ca.crt"),
  clusterSigningKeyFile: join(pki, "ca.key"),
  serviceAccountPrivateKeyFile: join(pki, "sa.key"),
};
const cluster = await startCluster({
  credentials,
  serviceAccountKeyPem: await ensureSigningKey(pki, "sa", { platform }),
});
const { client } = cluster;
t.teardown(() => cluster.close());

async function eventually<T>(read: () => Promise<T>, holds: (value: T) => boolean): Promise<T> {
  const attempt = () => read().then((value) => holds(value) && { value });
  return (await waitFor(attempt, { what: String(holds) })).value;
}

async function nodeCsr(name: string, organizations = ["system:nodes"]): Promise<Csr> {
  const { csrPem } = await createCsr({ commonName: "system:node:n1", organizations });
  return {
    metadata: { name },
    spec: {
      request: btoa(csrPem),
      signerName: nodeClientSigner,
      usages: ["digital signature", "client auth"],
      expirationSeconds: 600,
    },
  };
}
const csrIn = (name: string, phase: string) =>
  eventually(
    () => client.get<Csr>(csrRef, { name }),
    (csr) => csrPhase(csr) === phase,
  );

t.test("only a valid kubelet request from a permitted user is approved and signed", async (t) => {
  const headers = { "impersonate-user": "system:node:n1", "impersonate-group": "system:nodes" };
  await client.raw({
    method: "POST",
    path: `/apis/${csrRef.group}/v1/${csrRef.resource}`,
    headers,
    body: await nodeCsr("unpermitted"),
  });
  const invalid = await client.create(csrRef, await nodeCsr("invalid", ["system:nodes", "system:masters"]));
  await client.create(csrRef, await nodeCsr("valid"));
  const issued = await csrIn("valid", "issued");
  const pem = atob(issued.status?.certificate ?? "");
  t.ok(isIssuedBy(pem, ca));
  const { notBeforeMs, notAfterMs, commonName, usages } = certificateInfo(pem);
  t.same([commonName, usages, notAfterMs - notBeforeMs], ["system:node:n1", ["client"], 900_000]);
  t.equal(csrDeleteAtMs(issued), notAfterMs);
  t.equal(csrDeleteAtMs(invalid) - Date.parse(invalid.metadata?.creationTimestamp ?? ""), 86_400_000);
  await client.update(
    csrRef,
    { ...invalid, status: { conditions: [{ type: "Approved", status: "True" }] } },
    { subresource: "approval" },
  );
  t.match((await csrIn("invalid", "rejected")).status?.conditions?.at(-1), { reason: "SignerValidationFailure" });
  t.equal(csrPhase(await client.get<Csr>(csrRef, { name: "unpermitted" })), "pending");
});

t.test("a token Secret works until its account is deleted, and expired bootstrap tokens are removed", async (t) => {
  const key = { namespace: "default", name: "robot" };
  await client.create(resourceRefs.serviceAccounts, { metadata: key });
  const metadata = { ...key, annotations: { "kubernetes.io/service-account.name": "robot" } };
  await client.create(resourceRefs.secrets, { metadata, type: "kubernetes.io/service-account-token" });
  const { data } = await eventually(
    () => client.get<Secret>(resourceRefs.secrets, key),
    (secret) => secret.data !== undefined,
  );
  const body = { spec: { token: atob(data?.["token"] ?? "") } };
  const review = async () =>
    Buffer.from(
      (await client.raw({ method: "POST", path: "/apis/authentication.k8s.io/v1/tokenreviews", body })).body,
    ).toString();
  t.match(await review(), "system:serviceaccount:default:robot");
  await client.create(
    resourceRefs.secrets,
    bootstrapTokenSecret(generateBootstrapToken({ platform }), { groups: [], expiresAtMs: 1 }),
  );
  await client.delete(resourceRefs.serviceAccounts, key);
  await eventually(
    () => client.list(resourceRefs.secrets),
    ({ items }) => items.length === 0,
  );
  t.match(await review(), "invalid bearer token");
});
