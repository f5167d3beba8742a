// Who may write trust bundles, request a pod's certificate and respond to a request. Every caller has only the rights
// that the test grants it.
import { execFileSync } from "node:child_process";
import t from "tap";
import { type JsonObject, objectAt, textAt } from "@triarch/apimachinery";
import { createStubRequest } from "@triarch/pki";
import { waitFor } from "@triarch/test-support";
import { pod, startTestServer, testCa, type TestResponse } from "./support/test-server.ts";

const server = await startTestServer();
t.teardown(() => server.close());

const group = "certificates.k8s.io";
const bundles = `/apis/${group}/v1/clustertrustbundles`;
const requests = `/apis/${group}/v1/namespaces/default/podcertificaterequests`;
const signerName = "example.com/s";
const asUser = (name: string) => ({ "impersonate-user": name });
const asNode = (name: string) => ({ ...asUser(`system:node:${name}`), "impersonate-group": "system:nodes" });
const asPatch = { "content-type": "application/merge-patch+json" };
const outcome = ({ statusCode, body }: TestResponse): string => `${statusCode} ${textAt(body, "message")}`;
const stubOf = async (keyType: string) => Buffer.from((await createStubRequest(keyType)).requestDer);

async function create(path: string, object: JsonObject): Promise<string> {
  const response = await server.call("POST", path, object);
  if (response.statusCode !== 201) throw new Error(response.text);
  return textAt(objectAt(response.body, "metadata"), "uid");
}

let grants = 0;
async function grant(user: string, verbs: string, resource: string, name?: string): Promise<void> {
  const [rbac, metadata] = ["rbac.authorization.k8s.io", { name: `grant-${grants++}` }];
  const rule = {
    verbs: verbs.split(" "),
    apiGroups: [group],
    resources: [resource],
    resourceNames: name ? [name] : [],
  };
  await create(`/apis/${rbac}/v1/clusterroles`, { metadata, rules: [rule] });
  const roleRef = { apiGroup: rbac, kind: "ClusterRole", ...metadata };
  await create(`/apis/${rbac}/v1/clusterrolebindings`, { metadata, roleRef, subjects: [{ kind: "User", name: user }] });
  const resourceAttributes = { verb: rule.verbs[0], group, resource, name };
  await waitFor(
    async () => {
      const review = { spec: { user, resourceAttributes } };
      const { body } = await server.call("POST", "/apis/authorization.k8s.io/v1/subjectaccessreviews", review);
      return objectAt(body, "status")?.["allowed"] === true;
    },
    { what: "the grant" },
  );
}

const accounts = "/api/v1/namespaces/default/serviceaccounts";
const source = { podCertificate: { signerName, keyType: "ED25519", credentialBundlePath: "all" } };
const volumes = [{ name: "v", projected: { sources: [source] } }];
const podOn = (nodeName: string, name: string): JsonObject => ({
  ...pod(name),
  spec: { containers: [{ name: "c", image: "i" }], nodeName, serviceAccountName: "app", volumes },
});
const adminUid = await create(accounts, { metadata: { name: "admin" } });
const own = {
  signerName,
  nodeName: "n1",
  nodeUID: await create("/api/v1/nodes", { metadata: { name: "n1" } }),
  serviceAccountName: "app",
  serviceAccountUID: await create(accounts, { metadata: { name: "app" } }),
  podName: "own",
  podUID: await create("/api/v1/namespaces/default/pods", podOn("n1", "own")),
  stubPKCS10Request: (await stubOf("ED25519")).toString("base64"),
};
const foreignUid = await create("/api/v1/namespaces/default/pods", podOn("n2", "foreign"));
const submit = (changes: JsonObject, name?: string): Promise<TestResponse> => {
  const metadata = name === undefined ? { generateName: "req-" } : { name };
  return server.call("POST", requests, { metadata, spec: { ...own, ...changes } }, asNode("n1"));
};

t.test("a bundle with a signer needs the verb attest", async (t) => {
  await grant("jane", "create patch", "clustertrustbundles");
  const name = "example.com:s:b";
  const signed = { metadata: { name }, spec: { signerName, trustBundle: testCa.certificatePem } };
  const plain = { metadata: { name: "plain" }, spec: { trustBundle: testCa.certificatePem } };
  const patch = (metadata: JsonObject) =>
    server.call("PATCH", `${bundles}/${name}`, { metadata }, { ...asUser("jane"), ...asPatch });
  const rejection = `403 clustertrustbundles.${group} "${name}" is forbidden: user not permitted to attest for signerName "${signerName}"`;
  t.equal((await server.call("POST", bundles, plain, asUser("jane"))).statusCode, 201);
  t.equal(outcome(await server.call("POST", bundles, signed, asUser("jane"))), rejection);
  await create(bundles, signed);
  await grant("jane", "attest", "signers", "example.com/other");
  t.equal(outcome(await patch({ labels: { live: "true" } })), rejection);
  t.equal((await patch({ finalizers: ["example.com/f"] })).statusCode, 200, "as the garbage collector does");
  await grant("jane", "attest", "signers", "example.com/*");
  t.equal((await patch({ labels: { live: "true" } })).statusCode, 200);
  t.match(
    (await server.call("GET", `${bundles}?fieldSelector=spec.signerName=${signerName}`, undefined, asNode("n1"))).body,
    {
      items: { length: 1 },
    },
  );
  t.equal((await server.call("POST", bundles, plain, asNode("n1"))).statusCode, 403);
});

t.test("a request proves that its author has the key", async (t) => {
  for (const keyType of ["RSA3072", "RSA4096", "ECDSAP256", "ECDSAP384", "ECDSAP521", "ED25519"]) {
    const stub = await stubOf(keyType);
    t.equal(outcome(await submit({ stubPKCS10Request: stub.toString("base64") })), "201 ", keyType);
    stub.writeUInt8(stub.readUInt8(stub.length - 2) ^ 1, stub.length - 2);
    const tampered = await submit({ stubPKCS10Request: stub.toString("base64") });
    t.match(outcome(tampered), /^422 .* spec.stubPKCS10Request: Invalid value: invalid signature$/, keyType);
  }
});

t.test("a request may be signed with RSA-PSS", async (t) => {
  const options =
    "-newkey rsa:3072 -sigopt rsa_padding_mode:pss -sigopt rsa_pss_saltlen:digest -subj /CN=a -outform DER";
  const args = ["req", "-new", "-nodes", "-keyout", "/dev/null", ...options.split(" ")];
  const stub = execFileSync("openssl", args, { stdio: ["ignore", "pipe", "ignore"] });
  t.equal(outcome(await submit({ stubPKCS10Request: stub.toString("base64") })), "201 ");
});

t.test("a node requests certificates only for the identity of its own pods", async (t) => {
  const mirror = { name: "mirror", annotations: { "kubernetes.io/config.mirror": "x" } };
  const spec = { nodeName: "n1", containers: [{ name: "c", image: "i" }] };
  const mirrorUid = await create("/api/v1/namespaces/default/pods", { metadata: mirror, spec });
  const cases: readonly (readonly [JsonObject, RegExp])[] = [
    [{ nodeName: "n2" }, /^403 .*NodeName="n2", which is not the requesting node "n1"$/],
    [{ nodeUID: "x" }, /^500 .*names node UID "x", inconsistent with the running node/],
    [{ podName: "foreign", podUID: foreignUid }, /^403 .*pod "default\/foreign" is not running on node "n1"/],
    [{ podName: "absent" }, /^500 while retrieving pod "default\/absent" .*: pod "absent" not found$/],
    [{ podUID: foreignUid }, /^500 .*contains pod UID .* which differs from running pod/],
    [{ podName: "mirror", podUID: mirrorUid }, /^403 .*pod "default\/mirror" is a mirror pod$/],
    [
      { serviceAccountName: "admin", serviceAccountUID: adminUid },
      /^403 .*serviceAccountName \("admin"\) that differs/,
    ],
    [{ serviceAccountUID: adminUid }, /^500 .*names service account UID/],
    [{ signerName: "example.com/t" }, /^403 .*does not mount a podCertificate projected volume for signer/],
  ];
  for (const [changes, expected] of cases) t.match(outcome(await submit(changes)), expected);
  await grant("system:node:n1", "request-serviceaccounts-podcertificate-signer", "example.com:t", "app");
  t.equal((await submit({ signerName: "example.com/t" })).statusCode, 201);
});

t.test("a node reads only its own requests, and changes none", async (t) => {
  await submit({}, "mine");
  const code = async (node: string, method: string, path: string, body?: JsonObject): Promise<number> =>
    (await server.call(method, path, body, { ...asNode(node), ...(body && asPatch) })).statusCode;
  const all = `/apis/${group}/v1/podcertificaterequests`;
  await waitFor(async () => (await code("n1", "GET", `${requests}/mine`)) === 200, { what: "the node's access" });
  t.equal(await code("n1", "GET", `${all}?fieldSelector=spec.nodeName=n1`), 200);
  t.equal(await code("n2", "GET", `${all}?fieldSelector=spec.nodeName=n1`), 403);
  t.equal(await code("n2", "GET", `${requests}/mine`), 403);
  t.equal(await code("n1", "GET", all), 403);
  t.equal(await code("n1", "DELETE", `${requests}/mine`), 403);
  t.equal(await code("n1", "PATCH", `${requests}/mine/status`, {}), 403);
  await grant("system:node:n1", "delete patch", "podcertificaterequests");
  t.equal(await code("n1", "PATCH", `${requests}/mine`, {}), 403, "whatever its roles allow");
  t.equal(await code("n1", "DELETE", `${requests}/mine`), 403);
});

t.test("a mirror pod mounts neither source", async (t) => {
  const owner = { apiVersion: "v1", kind: "Node", name: "n1", uid: own.nodeUID, controller: true };
  const metadata = { name: "static", annotations: { "kubernetes.io/config.mirror": "x" }, ownerReferences: [owner] };
  for (const given of [source, { clusterTrustBundle: { name: "plain", path: "ca" } }]) {
    const spec = {
      nodeName: "n1",
      containers: [{ name: "c", image: "i" }],
      volumes: [{ name: "v", projected: { sources: [given] } }],
    };
    const response = await server.call("POST", "/api/v1/namespaces/default/pods", { metadata, spec }, asNode("n1"));
    t.match(outcome(response), /^403 .*(podcertificates|clustertrustbundles)/);
  }
});

t.test("a status needs the verb sign", async (t) => {
  await submit({}, "pending");
  await grant("joe", "patch", "podcertificaterequests/status");
  await grant("joe", "sign", "signers", "example.com/other");
  const denied = { type: "Denied", status: "True", reason: "No", lastTransitionTime: "2026-01-02T03:04:05Z" };
  const deny = () =>
    server.call(
      "PATCH",
      `${requests}/pending/status`,
      { status: { conditions: [denied] } },
      { ...asUser("joe"), ...asPatch },
    );
  t.match(
    outcome(await deny()),
    /^422 .*Forbidden: User "joe" is not permitted to "sign" for signer "example.com\/s"$/,
  );
  await grant("joe", "sign", "signers", signerName);
  t.equal((await deny()).statusCode, 200);
  const table = await server.call("GET", `${requests}/pending`, undefined, {
    accept: "application/json;as=Table;g=meta.k8s.io;v=v1",
  });
  t.match(table.body, { rows: [{ cells: ["pending", "own", "app", "n1", signerName, "Denied", "<none>"] }] });
});
