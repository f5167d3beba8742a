// Reviews of a service account's token and of its access.
import { type JsonObject, objectAt, textAt } from "@triarch/apimachinery";
import { conformance } from "./conformance.ts";

const test = await conformance();

test("a requested token passes a TokenReview", async (t, api, namespace) => {
  const accounts = `/api/v1/namespaces/${namespace}/serviceaccounts`;
  await api.create(accounts, { apiVersion: "v1", kind: "ServiceAccount", metadata: { name: "e2e" } });
  // An empty request, as Go clients serialize it.
  const spec = { audiences: null, expirationSeconds: null, boundObjectRef: null };
  const request = { apiVersion: "authentication.k8s.io/v1", kind: "TokenRequest", metadata: {}, spec };
  const { token } = (await api.create(`${accounts}/e2e/token`, request))["status"] as { readonly token: string };
  t.match(token, /^[^.]+\.[^.]+\.[^.]+$/);
  const review = { apiVersion: "authentication.k8s.io/v1", kind: "TokenReview", spec: { token } };
  const { status } = await api.create("/apis/authentication.k8s.io/v1/tokenreviews", review);
  t.hasStrict(status, { authenticated: true, user: { username: `system:serviceaccount:${namespace}:e2e` } });
  t.notOk((status as JsonObject)["error"]);
});

/** Checks that access reviews agree with the results of the service account's own requests. */
test("access reviews agree with authorization", async (t, api, namespace) => {
  const account = await api.create(`/api/v1/namespaces/${namespace}/serviceaccounts`, {
    apiVersion: "v1",
    kind: "ServiceAccount",
    metadata: { name: "e2e" },
  });
  const user = `system:serviceaccount:${namespace}:e2e`;
  const uid = textAt(objectAt(account, "metadata"), "uid");
  const groups = ["system:authenticated", "system:serviceaccounts", `system:serviceaccounts:${namespace}`];
  const resourceAttributes = { verb: "list", resource: "configmaps", version: "v1", namespace };
  const root = "/apis/authorization.k8s.io/v1";
  const whole = await api.create(`${root}/subjectaccessreviews`, {
    apiVersion: "authorization.k8s.io/v1",
    kind: "SubjectAccessReview",
    spec: { resourceAttributes, user, groups, uid },
  });
  t.hasStrict(whole, { spec: { user }, status: { allowed: false } });

  const configMaps = `/api/v1/namespaces/${namespace}/configmaps`;
  const asAccount = { "impersonate-user": user, "impersonate-uid": uid, "impersonate-group": groups };
  const { code, body } = await api.call("GET", configMaps, undefined, asAccount);
  t.match({ code, body }, { code: 403, body: { reason: "Forbidden", message: user } }, "and so it is");

  const local = await api.create(`${root}/namespaces/${namespace}/localsubjectaccessreviews`, {
    apiVersion: "authorization.k8s.io/v1",
    kind: "LocalSubjectAccessReview",
    metadata: { namespace },
    spec: { resourceAttributes, user: "e2e", groups, uid },
  });
  t.hasStrict(local, { status: { allowed: false } }, "both say the same");
});
