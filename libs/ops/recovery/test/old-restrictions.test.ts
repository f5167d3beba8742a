import { readFileSync } from "node:fs";
import t from "tap";
import type { Settings } from "@triarch/plans";
import { Inventory, oldBehavioursReference, sourceObject } from "@triarch/migration";
import { requireOldRestrictions } from "../src/restore/old-restrictions.ts";

const node = (name: string, ...flags: string[]) =>
  sourceObject({
    apiVersion: "v1",
    kind: "Node",
    metadata: { name, annotations: { "k3s.io/node-args": JSON.stringify(["server", ...flags]) } },
  });
const k3s = (...flags: string[]) => new Inventory([node("old", ...flags)]);
const api = (...flags: string[]) => k3s(...flags.flatMap((flag) => ["--kube-apiserver-arg", flag]));
const kept = (inventory: Inventory, given: Settings = {}, ...dropped: string[]) =>
  requireOldRestrictions(inventory, { given, dropped });
const closed = { "anonymous-auth": "false" };

t.test("k3s rejects anonymous requests unless it is told otherwise", async (t) => {
  t.strictSame(kept(k3s()), closed);
  t.strictSame(kept(api("anonymous-auth=true")), { "anonymous-auth": "true" });
  t.strictSame(kept(k3s(), { "anonymous-auth": "true", zone: "a" }), { "anonymous-auth": "true" });
  const file = { "authentication-config": "/new" };
  t.strictSame(kept(api("authentication-config=/old"), file), file);
  t.strictSame(kept(new Inventory([])), {});
});

t.test("restrictions are kept without a configuration", async (t) => {
  const flags = ["--flannel-backend", "wireguard-native", "--kube-proxy-arg", "nodeport-addresses=10.0.0.0/8"];
  const servers = [node("a", "--disable-apiserver"), node("b", ...flags)];
  t.strictSame(kept(new Inventory(servers)), {
    ...closed,
    "pod-routing": "wireguard",
    "nodeport-addresses": "10.0.0.0/8",
  });
  t.strictSame(kept(api("enable-admission-plugins+=AlwaysPullImages", "tls-min-version=VersionTLS12")), {
    ...closed,
    "enable-admission-plugins": ["AlwaysPullImages"],
  });
});

for (const [name, inventory] of Object.entries({
  "admission-control-config-file": api("admission-control-config-file=/psa.yaml"),
  "authorization-config": api("authorization-config=/a.yaml"),
  "bind-address": k3s("--bind-address", "10.0.0.1"),
  "pod-routing": k3s("--flannel-backend", "none"),
  ImagePolicyWebhook: api("enable-admission-plugins=ImagePolicyWebhook"),
  "authorization-mode": api("authorization-mode=Node,Webhook,RBAC"),
  "allow-privileged": api("allow-privileged=false"),
  "runtime-config": api("runtime-config=batch/v1=false"),
  "tls-min-version": api("tls-min-version=VersionTLS13"),
})) {
  t.test(`the restore does not lose ${name}`, async (t) => {
    t.throws(() => kept(inventory), { message: name, failure: { code: "usage" } });
    t.strictSame(kept(inventory, {}, name), closed);
  });
}

t.test("kubeadm's restrictions are in its ConfigMap and in the edited static pod", async (t) => {
  const ClusterConfiguration =
    "kind: ClusterConfiguration\napiServer: {extraArgs: {service-node-port-range: 30000-30010}}";
  const namespace = "kube-system";
  const command = ["kube-apiserver", "--anonymous-auth=false", "--authorization-mode=Node,RBAC", "--secure-port=1"];
  const objects = [
    { kind: "ConfigMap", metadata: { namespace, name: "kubeadm-config" }, data: { ClusterConfiguration } },
    {
      kind: "Pod",
      metadata: { namespace, name: "kube-apiserver-a", annotations: { "kubernetes.io/config.mirror": "x" } },
      spec: { containers: [{ name: "kube-apiserver", command }] },
    },
  ].map((object) => sourceObject({ apiVersion: "v1", ...object }));
  t.strictSame(kept(new Inventory(objects)), { ...closed, "service-node-port-range": "30000-30010" });
});

t.test("the manual holds the table", async (t) => {
  const page = readFileSync(new URL("../../../../docs/reference/moves.md", import.meta.url), "utf8");
  t.ok(page.includes(oldBehavioursReference()), "run node tools/reference/k3s-flags.ts");
});
