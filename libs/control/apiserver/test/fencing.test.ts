// Fenced writes are committed only while their sender holds the Lease.
import t, { type Test } from "tap";
import { fencedResponseHeader, fencingTokenHeader, formatFencingToken, objectAt, textAt } from "@triarch/apimachinery";
import { configMap, pod, startTestServer } from "./support/test-server.ts";

const leases = "/apis/coordination.k8s.io/v1/namespaces/default/leases";
const core = "/api/v1/namespaces/default";

async function serverWithLease(t: Test) {
  const server = await startTestServer();
  t.teardown(() => server.close());
  const leaseOf = (holderIdentity: string) => ({ metadata: { name: "lock" }, spec: { holderIdentity } });
  const uid = textAt(objectAt((await server.call("POST", leases, leaseOf("a"))).body, "metadata"), "uid");
  const as = (holderIdentity: string, change = {}) => ({
    [fencingTokenHeader]: formatFencingToken({ namespace: "default", name: "lock", uid, holderIdentity, ...change }),
  });
  const handTo = (holder: string) =>
    server.call("PATCH", `${leases}/lock`, leaseOf(holder), { "content-type": "application/merge-patch+json" });
  return { server, as, handTo };
}

t.test("every kind of write of a former holder is rejected, and the successor's is accepted", async (t) => {
  const { server, as, handTo } = await serverWithLease(t);
  t.equal((await server.call("POST", `/fenced${core}/configmaps`, configMap("old"), as("a"))).statusCode, 201);
  t.equal((await server.call("POST", `${core}/pods`, pod("p"))).statusCode, 201);
  await handTo("b");
  const writes = [
    ["POST", "configmaps", configMap("new")],
    ["PUT", "configmaps/old", configMap("old", { a: "2" })],
    ["DELETE", "configmaps/old", undefined],
    ["POST", "pods/p/binding", { apiVersion: "v1", kind: "Binding", metadata: { name: "p" }, target: { name: "n" } }],
    ["POST", "pods/p/eviction", { apiVersion: "policy/v1", kind: "Eviction", metadata: { name: "p" } }],
  ] as const;
  for (const [method, path, body] of writes) {
    const send = (holder: string) => server.call(method, `/fenced${core}/${path}`, body, as(holder));
    t.match(await send("a"), { statusCode: 412, body: { reason: "Fenced" } }, `${method} ${path}`);
    t.ok((await send("b")).statusCode < 300, `${method} ${path} of the successor`);
  }
});

t.test("a takeover between admission and the commit stops the write", async (t) => {
  const { server, as, handTo } = await serverWithLease(t);
  const put = server.store.put.bind(server.store);
  let holder = "a";
  server.store.put = async (request) => {
    if (request.key.includes("/configmaps/default/late")) await handTo(holder);
    return put(request);
  };
  const create = (name: string) => server.call("POST", `/fenced${core}/configmaps`, configMap(name), as("a"));
  t.equal((await create("late-1")).statusCode, 201);
  holder = "b";
  t.equal((await create("late-2")).statusCode, 412);
  t.equal((await server.call("GET", `${core}/configmaps/late-2`)).statusCode, 404);
});

t.test("a token grants nothing, and reveals nothing to a client that cannot read the Lease", async (t) => {
  const { server, as } = await serverWithLease(t);
  const user = await server.clientOf("ada", []);
  const denied = await user("POST", `/fenced${core}/configmaps`, configMap("c"), as("a"));
  t.match(denied, { statusCode: 403, headers: { [fencedResponseHeader]: "true" } });
  t.equal((await server.anonymous()("POST", `/fenced${core}/configmaps`, configMap("c"), as("a"))).statusCode, 403);
  const review = { apiVersion: "authentication.k8s.io/v1", kind: "SelfSubjectReview" };
  const guess = async (headers: Record<string, string>) =>
    (await user("POST", "/fenced/apis/authentication.k8s.io/v1/selfsubjectreviews", review, headers)).text;
  const wrongHolder = await guess(as("b", { uid: "guess" }));
  t.match(wrongHolder, /Fenced/);
  t.equal(await guess(as("a", { uid: "guess" })), wrongHolder);
  t.equal(await guess(as("a", { uid: "guess", name: "absent" })), wrongHolder);
});

t.test("a missing or malformed token is rejected", async (t) => {
  const { server } = await serverWithLease(t);
  for (const value of ["", "a/b/c", "a/b/c/d/e", "a%2Fb/c/d/e", "%/b/c/d"]) {
    const headers = { [fencingTokenHeader]: value };
    t.equal((await server.call("POST", `/fenced${core}/configmaps`, configMap("c"), headers)).statusCode, 400, value);
  }
});
