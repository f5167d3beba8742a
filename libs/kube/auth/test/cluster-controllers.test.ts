import t from "tap";
import { clusterControllers, createAuthorizer } from "../src/index.ts";

/** The controllers that may do it. */
function allowed(verb: string, resource: string, namespace: string, name: string, apiGroup = "") {
  const request = { kind: "resource", verb, apiGroup, resource, subresource: "", namespace, name } as const;
  return Object.entries(clusterControllers)
    .filter(([, user]) => createAuthorizer().allows({ name: user, uid: "", groups: [] }, request))
    .map(([controller]) => controller);
}

t.test("each controller has only the rights of its task", async (t) => {
  t.same(allowed("delete", "namespaces", "", "payments"), []);
  t.same(allowed("create", "pods", "kube-system", ""), []);
  t.same(allowed("create", "clusterrolebindings", "", "", "rbac.authorization.k8s.io"), []);
  t.same(allowed("patch", "customresourcedefinitions", "", "other.example.test", "apiextensions.k8s.io"), []);
  t.same(allowed("update", "clusters", "", "default", "triarch.dev"), ["cluster"]);
  t.same(allowed("delete", "nodes", "", "a1"), ["membership", "nodePool"]);
  t.same(allowed("delete", "secrets", "kube-system", "bootstrap-token-abcdef"), ["rotation", "nodePool"]);
  t.same(allowed("delete", "secrets", "kube-system", "triarch-host-a1"), ["membership"]);
  t.same(allowed("delete", "secrets", "payments", "bootstrap-token-abcdef"), []);
});
