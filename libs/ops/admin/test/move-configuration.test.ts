import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import t, { type Test } from "tap";
import { checkMove, type MoveCheckOptions } from "@triarch/admin";
import type { JsonObject } from "@triarch/apimachinery";
import { seededRng } from "@triarch/base";
import { mergeSettings, parseSettings } from "@triarch/host-files";
import { settingNames } from "@triarch/plans";
import {
  Inventory,
  k3sFlagsOfFiles,
  k3sFlagsReference,
  k3sOutcomes,
  settingsOf,
  sourceObject,
} from "@triarch/migration";
import { systemPlatform as platform } from "@triarch/platform";
import { acceptedConfiguration } from "../src/move/accepted-configuration.ts";
import { dnsFindings } from "../src/move/dns-findings.ts";
import { readConfigurationFiles, withCluster } from "../src/move/read-configuration.ts";

// The kubelet's program is started to validate its flags.
t.setTimeout(120_000);

const k3sDefaults = {
  "anonymous-auth": "false",
  worker: "true",
  "cluster-cidr": "10.42.0.0/16",
  "service-cidr": "10.43.0.0/16",
  "load-balancer-pool": "nodes",
};
const keysOf = (remarks: readonly { readonly key: string }[]): string[] => remarks.map(({ key }) => key);

async function translate(t: Test, flag: keyof MoveCheckOptions, content: string | Buffer, others = {}) {
  const file = join(t.testdir({ "config.yaml": content, ...others }), "config.yaml");
  return (await checkMove(undefined, { [flag]: file }, { platform })).configuration;
}

function inventoryOf(...objects: readonly object[]): Inventory {
  return new Inventory(objects.map((object) => sourceObject(object as JsonObject)));
}
const configMap = (name: string, data: object) => ({
  apiVersion: "v1",
  kind: "ConfigMap",
  metadata: { namespace: "kube-system", name },
  data,
});
const ofCluster = (...objects: readonly object[]) =>
  withCluster({ sources: [], outcomes: [] }, inventoryOf(...objects));

t.test("k3s's drop-ins replace a key, or append to it", { timeout: 120_000 }, async (t) => {
  const configuration = await translate(
    t,
    "k3sConfig",
    "token: hunter2\ncluster-init: true\nnode-label: [a=1]\ntls-san: a.example\ndisable: traefik,servicelb\nrootless: no\n",
    {
      "config.yaml.d": {
        "20.yml": "tls-san+: [c.example]\nvpn-auth: name=tailscale,joinKey=hunter2\n",
        "10.yaml": "node-label: [b=2]\ntls-san+: b.example\nkubelet-arg: [--max-pods=200, novel=hunter2]\n",
        "30.yaml.bak": "node-name: ignored\n",
      },
    },
  );
  t.strictSame(configuration.settings, {
    ...k3sDefaults,
    "load-balancer-pool": "none",
    "node-label": ["b=2"],
    "tls-san": ["a.example", "b.example", "c.example"],
    "kubelet-arg": ["max-pods=200"],
  });
  t.same(keysOf(configuration.noEquivalent), ["kubelet-arg: novel", "vpn-auth"]);
  t.notMatch(JSON.stringify(configuration), /hunter2/);
});

const kubeadmFile = `apiVersion: kubeadm.k8s.io/v1beta4
kind: InitConfiguration
bootstrapTokens: [{token: abcdef.hunter2hunter2hu}]
localAPIEndpoint: {advertiseAddress: 192.0.2.1, bindPort: 6443}
---
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
controlPlaneEndpoint: api.example.com:6443
networking: {podSubnet: 10.32.0.0/16, dnsDomain: corp.local}
apiServer:
  extraArgs:
    - {name: enable-admission-plugins, value: "NodeRestriction,AlwaysPullImages"}
    - {name: runtime-config, value: api/all=true}
`;

for (const [form, content] of Object.entries({
  "UTF-8": kubeadmFile,
  "CRLF and a BOM": `\uFEFF${kubeadmFile.replaceAll("\n", "\r\n")}`,
  "UTF-16": Buffer.from(`\uFEFF${kubeadmFile}`, "utf16le"),
})) {
  t.test(`kubeadm's file in ${form}`, async (t) => {
    const configuration = await translate(t, "kubeadmConfig", content);
    t.strictSame(configuration.settings, {
      worker: "true",
      "tls-san": ["api.example.com"],
      "cluster-cidr": "10.32.0.0/16",
      "service-cidr": "10.96.0.0/12",
      "cluster-domain": "corp.local",
      "service-account-issuer": "https://kubernetes.default.svc.corp.local",
      "enable-admission-plugins": ["NodeRestriction", "AlwaysPullImages"],
    });
    t.match(configuration.notes[0]?.reason, "--advertise-address 192.0.2.1");
    t.same(keysOf(configuration.noEquivalent), ["ClusterConfiguration.apiServer.extraArgs: runtime-config"]);
    t.notMatch(JSON.stringify(configuration), /hunter2/);
  });
}

for (const [flag, content, message] of [
  ["k3sConfig", "token:hunter2\n", /must be a map; write/],
  ["k3sConfig", "node-taint:\n  - a: b\n", /node-taint must be a value or a list/],
  ["k3sConfig", kubeadmFile.split("---")[0] ?? "", /is not k3s's config.yaml/],
  ["kubeadmConfig", "debug: true\n", /needs one of the kinds/],
  ["kubeadmConfig", "kind: InitConfiguration\n---\nkind: A\nkind: B\n", /at line 4/],
  ["k3sRegistries", "mirrors: [\n", /not valid YAML/],
] as const) {
  t.test(`${flag} is rejected: ${message.source}`, (t) =>
    t.rejects(translate(t, flag, content), { message, failure: { code: "usage" } }),
  );
}

t.test("registries.yaml is named, and never quoted", async (t) => {
  const file = join(t.testdir(), "registries.yaml");
  const check = async (host: string) => {
    writeFileSync(file, `configs: {"${host}": {auth: {username: u, password: hunter2}}}`);
    return (await checkMove(undefined, { k3sRegistries: file }, { platform })).configuration;
  };
  const [accepted, rejected] = [await check("r.example"), await check("*")];
  t.strictSame([accepted.settings, rejected.settings], [{ "private-registry": file }, {}]);
  t.same(keysOf(rejected.noEquivalent), ["registries.yaml"]);
  t.notMatch(JSON.stringify([accepted, rejected]), /hunter2/);
});

t.test("a k3s server's annotation stands in for its file", async (t) => {
  const args = [
    "server",
    "--cluster-init",
    "-t",
    "********",
    "--kubelet-arg",
    "--max-pods",
    "5",
    "--flannel-backend",
    "host-gw",
  ];
  const metadata = { name: "n1", annotations: { "k3s.io/node-args": JSON.stringify(args) } };
  const { outcomes } = ofCluster({ apiVersion: "v1", kind: "Node", metadata });
  t.strictSame(settingsOf(outcomes), { ...k3sDefaults, "kubelet-arg": ["max-pods=5"], "pod-routing": "direct" });
});

t.test("k3s needs no config.yaml, and reads the registries.yaml beside it", async (t) => {
  const folder = t.testdir({ "registries.yaml": "mirrors: {docker.io: {endpoint: ['https://m.example']}}" });
  const check = (path: string) => checkMove(undefined, { k3sConfig: join(folder, path) }, { platform });
  const { settings } = (await check("config.yaml")).configuration;
  t.strictSame(settings, { ...k3sDefaults, "private-registry": join(folder, "registries.yaml") });
  for (const path of ["confg.yaml", "typo/config.yaml"])
    await t.rejects(check(path), { message: path, failure: { code: "unreadable" } });
});

t.test("the service's flags follow those of k3s's file", async (t) => {
  const folder = t.testdir({ "config.yaml": "https-listen-port: 7443\ntls-san: [a.example, new.example]\n" });
  const files = await readConfigurationFiles({ k3sConfig: join(folder, "config.yaml") }, { platform });
  const args =
    `server --https-listen-port 7443 --tls-san a.example --https-listen-port 8443 --cluster-cidr 10.2.0.0/16 --disable servicelb
    --kube-apiserver-arg admission-control-config-file=/psa.yaml`.split(/\s+/);
  const metadata = { name: "n1", annotations: { "k3s.io/node-args": JSON.stringify(args) } };
  t.strictSame(settingsOf(withCluster(files, inventoryOf({ apiVersion: "v1", kind: "Node", metadata })).outcomes), {
    ...k3sDefaults,
    port: "8443",
    "cluster-cidr": "10.2.0.0/16",
    "tls-san": ["new.example", "a.example"],
    "load-balancer-pool": "none",
    "admission-control-config-file": "/psa.yaml",
  });
});

t.test("a cluster whose Flannel encrypts gets WireGuard", async (t) => {
  const annotations = { "k3s.io/node-args": '["server"]', "flannel.alpha.coreos.com/backend-type": "wireguard" };
  const { outcomes } = ofCluster({ apiVersion: "v1", kind: "Node", metadata: { name: "n1", annotations } });
  t.equal(settingsOf(outcomes)["pod-routing"], "wireguard");
});

t.test("kubeadm's ConfigMaps, with a third-party network", async (t) => {
  const spec = { hostNetwork: true, volumes: [{ name: "v", hostPath: { path: "/etc/cni/net.d" } }] };
  const { outcomes } = ofCluster(
    configMap("kubeadm-config", {
      ClusterConfiguration: "kind: ClusterConfiguration\ndns: {}\netcd: {local: {dataDir: /var/lib/etcd}}",
    }),
    configMap("kubelet-config", {
      kubelet: `kind: KubeletConfiguration
authentication: {anonymous: {enabled: false}, webhook: {cacheTTL: 0s, enabled: true}, x509: {clientCAFile: /ca.crt}}
cgroupDriver: systemd
clusterDNS: [10.96.0.10]
maxPods: 200
shutdownGracePeriod: 0s
staticPodPath: /etc/kubernetes/manifests
cpuManagerPolicy: static`,
    }),
    configMap("kube-proxy", {
      "config.conf": 'kind: KubeProxyConfiguration\nmode: ""\niptables: {masqueradeAll: false, masqueradeBit: null}',
    }),
    {
      apiVersion: "apps/v1",
      kind: "DaemonSet",
      metadata: { namespace: "kube-system", name: "calico-node" },
      spec: { template: { spec } },
    },
  );
  t.strictSame(settingsOf(outcomes), {
    worker: "true",
    "service-cidr": "10.96.0.0/12",
    "pod-routing": "none",
    "kubelet-arg": ["max-pods=200", "cni-conf-dir=/etc/cni/net.d"],
  });
  t.same(keysOf(outcomes.filter(({ kind }) => kind === "noEquivalent")), ["KubeletConfiguration.cpuManagerPolicy"]);
});

t.test("only additions to the Corefile, and ignored lines of coredns-custom, need a change", async (t) => {
  const corefile = (extra: string) =>
    `.:53 {\nerrors\nkubernetes cluster.local {\npods insecure\n}\nforward . /etc/resolv.conf {\nmax_concurrent 1000\n}\n${extra}\n}\nimport /etc/coredns/custom/*.server`;
  const reasons = async (name: string, data: object) =>
    (await dnsFindings(inventoryOf(configMap(name, data)), {})).flatMap(({ verdict, reason }) =>
      verdict === "needsChange" ? [reason] : [],
    );
  t.same(await reasons("coredns", { Corefile: corefile("hosts /etc/coredns/NodeHosts {\nttl 60\n}") }), []);
  t.match(await reasons("coredns", { Corefile: corefile("rewrite name a b") }), [
    /line 9: rewrite has no effect.*\.override$/,
  ]);
  t.same(await reasons("coredns-custom", { "a.override": "rewrite name a.example b.example" }), []);
  t.match(await reasons("coredns-custom", { "a.override": "dnssec" }), [/dnssec is not supported/]);
  t.match(await reasons("coredns-custom", { "a.server": "a.example {" }), [/none of it takes effect/]);
});

t.test("any flags of k3s give settings that the parser accepts, and no secret", async (t) => {
  const secrets = ["token", "agent-token", "datastore-endpoint", "etcd-s3-secret-key", "vpn-auth", "tokn"];
  // Extra flags of the kubelet and the controllers are left out, because a process validates each list.
  const others = [...k3sFlagsReference().matchAll(/`([a-z][a-z0-9-]*)`/g)]
    .map(([, name = ""]) => name)
    .filter((name) => !secrets.includes(name) && !/(kubelet|scheduler|manager)-arg$/.test(name));
  const values =
    `true false a.example Upper 192.0.2.1 192.0.2.1,2001:db8::1 10.42.0.0/16 10.0.0.0/8 fd00::/56 0 6443 1-2 a=b /a
    host-gw servicelb oidc-client-id=a oidc-username-claim=b enable-admission-plugins=Novel,EventRateLimit
    authorization-webhook-version=v1 secure-port=x basic-auth=hunter2 constructor=a __proto__`.split(/\s+/);
  const failures = [];
  for (let seed = 1; seed <= 300; seed += 1) {
    const rng = seededRng(seed);
    const pick = (list: readonly string[]): string => list[rng.int(list.length)] ?? "";
    const some = (): string[] => Array.from({ length: rng.int(3) }, () => pick(values));
    const entries = Array.from({ length: 25 }, () => [pick(others), some()] as const);
    // Only there does the last value stand for a secret.
    const plain = entries.map(([key, given]) => [key, given.filter((value) => !value.includes("hunter2"))] as const);
    const document = {
      ...Object.fromEntries(plain),
      "kube-apiserver-arg": [...some(), ...some()],
      [pick(secrets)]: "hunter2",
    };
    try {
      const outcomes = k3sOutcomes(k3sFlagsOfFiles([{ file: "f", document }]));
      const configuration = await acceptedConfiguration({ sources: [], outcomes }, { platform });
      mergeSettings(undefined, parseSettings(configuration.settings, { names: settingNames, prefix: "", folder: "/" }));
      if (/hunter2/.test(JSON.stringify(configuration))) failures.push(`seed ${seed} has a secret`);
    } catch (error) {
      failures.push(`seed ${seed}: ${String(error)}`);
    }
  }
  t.same(failures, []);
});

t.test("the manual holds the table of k3s's flags", async (t) => {
  const page = readFileSync(new URL("../../../../docs/guides/coming-from-k3s.md", import.meta.url), "utf8");
  t.ok(page.includes(k3sFlagsReference().replace(/^##/gm, "###")), "run node tools/reference/k3s-flags.ts");
});
