// What containers are given: environment, resources, security, files of volumes.
import { mkdtemp, readdir, readFile, readlink, rm, stat } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import t from "tap";
import { timeText, type Container, type Pod, type PodSpec } from "@triarch/apimachinery";
import { utf8 } from "@triarch/base";
import type { KubeClient } from "@triarch/client";
import { systemPlatform } from "@triarch/platform";
import { FakeClock } from "@triarch/test-support";
import { containerResources, oomScoreAdjust } from "../src/containers/container-resources.ts";
import { containerSecurity } from "../src/containers/container-security.ts";
import { parseEnvFile } from "../src/volumes/env-file.ts";
import { apiConfigSource, ConfigError, type ConfigSource } from "../src/containers/config-source.ts";
import { environment } from "../src/containers/environment.ts";
import { expand } from "../src/containers/expansion.ts";
import { hostsFile, nodeResolvConf, podHostname, resolvConf } from "../src/volumes/network-files.ts";
import { writeVolumeFiles } from "../src/volumes/volume-writer.ts";

const source: ConfigSource = {
  configMap: async (namespace, name) =>
    namespace === "ns" && name === "cm" ? new Map([["key", utf8("from-map")]]) : undefined,
  secret: async (_namespace, name) => (name === "s" ? new Map([["pw", utf8("hidden")]]) : undefined),
  token: async () => "token",
};
const node = { nodeName: "n1", hostIp: "192.168.0.1", allocatable: { cpuMillis: 2000, memoryBytes: 1024 } };

function pod(container: Partial<Container>, spec: Partial<PodSpec> = {}): Pod {
  const metadata = { name: "p", namespace: "ns", uid: "u1", labels: { app: "x", b: "y" } };
  return { metadata, spec: { containers: [{ name: "c", ...container }], ...spec } };
}

async function env(container: Partial<Container>, spec: Partial<PodSpec> = {}): Promise<Record<string, string>> {
  const given = pod(container, spec);
  const [own] = given.spec?.containers ?? [];
  if (own === undefined) throw new Error("no container");
  const api = {
    metadata: { name: "kubernetes", namespace: "default" },
    spec: { clusterIP: "10.96.0.1", ports: [{ name: "https", port: 443 }] },
  };
  const db = {
    metadata: { name: "my-db", namespace: "ns" },
    spec: { clusterIP: "10.96.0.7", ports: [{ port: 5432 }] },
  };
  const headless = { metadata: { name: "h", namespace: "ns" }, spec: { clusterIP: "None", ports: [{ port: 1 }] } };
  const services = [api, db, headless];
  return Object.fromEntries(
    await environment({
      pod: given,
      container: own,
      podIps: ["10.244.1.5"],
      node,
      source,
      services,
      envFile: async () => undefined,
    }),
  );
}

t.test("variables", async (t) => {
  const found = await env({
    env: [
      { name: "A", value: "1" },
      { name: "B", value: "$(A)-$(NONE)-$$(A)" },
      { name: "IP", valueFrom: { fieldRef: { fieldPath: "status.podIP" } } },
      { name: "LABEL", valueFrom: { fieldRef: { fieldPath: "metadata.labels['app']" } } },
      { name: "NODE", valueFrom: { fieldRef: { fieldPath: "spec.nodeName" } } },
      { name: "MAP", valueFrom: { configMapKeyRef: { name: "cm", key: "key" } } },
      { name: "SECRET", valueFrom: { secretKeyRef: { name: "s", key: "pw" } } },
      { name: "MAYBE", valueFrom: { secretKeyRef: { name: "none", key: "pw", optional: true } } },
      { name: "CPU", valueFrom: { resourceFieldRef: { resource: "limits.cpu" } } },
      { name: "MEM", valueFrom: { resourceFieldRef: { resource: "requests.memory", divisor: "1Mi" } } },
    ],
    envFrom: [{ prefix: "X_", configMapRef: { name: "cm" } }],
    resources: { limits: { cpu: "1500m" }, requests: { memory: "3000Ki" } },
  });
  t.match(found, {
    A: "1",
    B: "1-$(NONE)-$(A)",
    IP: "10.244.1.5",
    LABEL: "x",
    NODE: "n1",
    MAP: "from-map",
    SECRET: "hidden",
    CPU: "2",
    MEM: "3",
    X_key: "from-map",
    KUBERNETES_SERVICE_HOST: "10.96.0.1",
    KUBERNETES_SERVICE_PORT_HTTPS: "443",
    MY_DB_SERVICE_PORT: "5432",
    MY_DB_PORT_5432_TCP_ADDR: "10.96.0.7",
  });
  t.notOk("MAYBE" in found);
  t.notOk("H_SERVICE_HOST" in found);
  const without = await env({}, { enableServiceLinks: false });
  t.ok("KUBERNETES_SERVICE_HOST" in without && !("MY_DB_SERVICE_HOST" in without));
});

t.test("what is missing is named", async (t) => {
  const from = (ref: object): Promise<unknown> => env({ env: [{ name: "V", valueFrom: ref }] });
  await t.rejects(from({ configMapKeyRef: { name: "none", key: "k" } }), new ConfigError('configmap "none" not found'));
  await t.rejects(
    from({ secretKeyRef: { name: "s", key: "k" } }),
    new ConfigError("couldn't find key k in Secret ns/s"),
  );
  await t.rejects(env({ envFrom: [{ secretRef: { name: "none" } }] }), new ConfigError('secret "none" not found'));
});

t.test("expansion", (t) => {
  const values = new Map([["A", "1"]]);
  t.equal(expand("$(A) $$(A) $(B) $A $$$(A)", values), "1 $(A) $(B) $A $1");
  t.end();
});

t.test("resources in the kernel's units", (t) => {
  t.same(containerResources({ name: "c" }), { cpuShares: 2 });
  const resources = { requests: { cpu: "250m" }, limits: { cpu: "500m", memory: "64Mi" } };
  const expected = { cpuShares: 256, cpuQuotaMicros: 50_000, memoryLimitBytes: 64 * 1024 * 1024 };
  t.same(containerResources({ name: "c", resources }), expected);
  t.equal(containerResources({ name: "c", resources: { limits: { cpu: "1m" } } }).cpuQuotaMicros, 1000);
  t.end();
});

t.test("security: the container's part wins", (t) => {
  const given = pod({}, { securityContext: { runAsUser: 1000, runAsGroup: 2000, fsGroup: 3000 } });
  const own = { name: "c", securityContext: { runAsUser: 7, capabilities: { drop: ["ALL"] } } };
  const security = containerSecurity(given, own, { imageUser: "" });
  t.equal(security.user, "7:2000");
  t.same([security.supplementalGroups, security.dropCapabilities], [[3000], ["ALL"]]);
  t.throws(
    () =>
      containerSecurity(given, { name: "c", securityContext: { runAsUser: 0, runAsNonRoot: true } }, { imageUser: "" }),
    new ConfigError("container's runAsUser breaks non-root policy"),
  );
  t.end();
});

t.test("files of a volume change all at once", async (t) => {
  const folder = await mkdtemp(join(tmpdir(), "volume-"));
  t.teardown(() => rm(folder, { recursive: true }));
  const file = (path: string, text: string, mode = 0o644) => ({ path, content: utf8(text), mode });
  const names = async (): Promise<string[]> => (await readdir(folder)).filter((name) => !name.startsWith("..")).sort();
  await writeVolumeFiles(systemPlatform, folder, [file("a", "1", 0o600), file("sub/b", "2")]);
  t.same(await names(), ["a", "sub"]);
  t.equal(await readFile(join(folder, "sub/b"), "utf8"), "2");
  t.equal((await stat(join(folder, "a"))).mode & 0o777, 0o600);
  const link = await readlink(join(folder, "..data"));
  await writeVolumeFiles(systemPlatform, folder, [file("a", "1", 0o600), file("sub/b", "2")]);
  t.equal(await readlink(join(folder, "..data")), link, "the same content changes nothing");
  await writeVolumeFiles(systemPlatform, folder, [file("a", "3")]);
  t.same(await names(), ["a"]);
  t.equal(await readFile(join(folder, "a"), "utf8"), "3");
  t.equal((await readdir(folder)).length, 3, "old files are gone: ..data, the new folder, a");
  await t.rejects(writeVolumeFiles(systemPlatform, folder, [file("../x", "1")]), ConfigError);
});

t.test("the image's user counts", (t) => {
  const security = (securityContext: object, imageUser: string) =>
    containerSecurity(pod({}), { name: "c", securityContext }, { imageUser });
  for (const root of ["", "0", "00", "0:1000"]) {
    t.throws(() => security({ runAsNonRoot: true }, root), /image will run as root/, JSON.stringify(root));
  }
  for (const name of ["app", "4294967296"]) t.throws(() => security({ runAsNonRoot: true }, name), /non-numeric user/);
  t.equal(security({ runAsNonRoot: true }, "1000:0").user, undefined);
  t.equal(security({ runAsGroup: 3000 }, "1234:5").user, "1234:3000");
  t.equal(security({ runAsGroup: 3000 }, "").user, "0:3000");
  t.end();
});

t.test("OOM scores follow the QoS class", (t) => {
  const container = { name: "c", resources: { requests: { memory: "256Mi" } } };
  const score = (qosClass: string) => oomScoreAdjust({ ...pod(container), status: { qosClass } }, container, 2 ** 30);
  t.same(["Guaranteed", "Burstable", "BestEffort"].map(score), [-997, 750, 1000]);
  t.end();
});

t.test("files of variables", (t) => {
  const text = "# comment\nA='1' # more\n\n  B='two\nlines # kept'\nA='ignored'\nEMPTY=\n";
  t.same(Object.fromEntries(parseEnvFile(text, "f")), { A: "1", B: "two\nlines # kept", EMPTY: "" });
  t.throws(() => parseEnvFile("A='1'\nB=2\n", "f"), /f, line 2: write NAME='value'/);
  t.end();
});

t.test("tokens are renewed at 80 % of their lifetime", async (t) => {
  const clock = new FakeClock();
  let issued = 0;
  const createSubresource = async () => ({
    status: { token: `t${++issued}`, expirationTimestamp: timeText(clock.nowMs() + 1_000_000) },
  });
  const tokens = apiConfigSource({ createSubresource } as unknown as KubeClient, clock);
  const after = (seconds: number) => {
    clock.advance(seconds * 1000);
    return tokens.token(pod({}), { expirationSeconds: 1000 });
  };
  t.same([await after(0), await after(799), await after(1)], ["t1", "t1", "t2"]);
});

t.test("resolv.conf", (t) => {
  const dns = { address: "10.96.0.10", domain: "cluster.local" };
  const host = "search old\nsearch lan. # comment\nnameserver 192.0.2.53\noptions edns0\n";
  const lines = (spec: Partial<PodSpec>, file = host) => resolvConf(pod({}, spec), dns, file).trimEnd().split("\n");
  const cluster = "search ns.svc.cluster.local svc.cluster.local cluster.local lan";
  const nodes = ["search lan", "nameserver 192.0.2.53", "options edns0"];
  t.same(lines({}), [cluster, "nameserver 10.96.0.10", "options ndots:5"]);
  t.same(lines({ dnsPolicy: "Default" }), nodes);
  t.same(lines({ hostNetwork: true }), nodes);
  t.same(lines({ hostNetwork: true, dnsPolicy: "ClusterFirstWithHostNet" }), lines({}));
  t.same(lines({ dnsPolicy: "Default" }, "nameserver 127.0.0.1\n"), ["nameserver 10.96.0.10"], "dnsmasq");
  const dnsConfig = { nameservers: ["192.0.2.1"], searches: ["corp"], options: [{ name: "ndots", value: "2" }] };
  t.same(lines({ dnsConfig }), [`${cluster} corp`, "nameserver 10.96.0.10", "nameserver 192.0.2.1", "options ndots:2"]);
  t.same(lines({ dnsPolicy: "None", dnsConfig }), ["search corp", "nameserver 192.0.2.1", "options ndots:2"]);
  t.end();
});

t.test("with systemd-resolved, dnsPolicy Default gets its upstream servers and not cluster DNS", async (t) => {
  const [stub, upstream] = ["nameserver 127.0.0.53\nsearch lan\n", "search lan\nnameserver 192.0.2.53\n"];
  const dns = { address: "10.96.0.10", domain: "cluster.local" };
  const podFile = async (own: string, resolved: string): Promise<string> => {
    const files = new Map([
      ["/etc/resolv.conf", own],
      ["/run/systemd/resolve/resolv.conf", resolved],
    ]);
    const nodeFile = await nodeResolvConf(dns, async (path) => files.get(path) ?? "");
    return resolvConf(pod({}, { dnsPolicy: "Default" }), dns, nodeFile);
  };
  t.equal(await podFile(stub, upstream), upstream);
  t.equal(await podFile(stub, ""), "search lan\nnameserver 10.96.0.10\n", "without upstream servers");
  t.equal(await podFile(`${stub}nameserver 192.0.2.1\n`, upstream), "search lan\nnameserver 192.0.2.1\n");
  t.equal(await podFile("", upstream), "nameserver 10.96.0.10\n", "an empty file disables forwarding");
});

t.test("host names and /etc/hosts", (t) => {
  const named = { hostname: "h", subdomain: "s", hostAliases: [{ ip: "192.0.2.4", hostnames: ["other"] }] };
  const hosts = hostsFile(pod({}, named), ["10.244.1.5", "fd00::5"], "cluster.local", "");
  t.match(hosts, "10.244.1.5\th.s.ns.svc.cluster.local\th\nfd00::5\th.s.ns.svc.cluster.local\th\n192.0.2.4\tother\n");
  t.equal(podHostname(pod({}, named), "cluster.local"), "h");
  t.equal(podHostname(pod({}, { ...named, setHostnameAsFQDN: true }), "cluster.local"), "h.s.ns.svc.cluster.local");
  t.equal(podHostname(pod({}, { ...named, hostnameOverride: "a.b" }), "cluster.local"), "a.b");
  t.throws(() => podHostname(pod({}, { ...named, setHostnameAsFQDN: true }), "x".repeat(60)), /is too long/);
  t.end();
});
