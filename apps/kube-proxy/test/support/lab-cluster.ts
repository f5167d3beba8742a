// Nodes n1 and n2 in one subnet; node n3 in another, reached over VXLAN; and a server without a worker beside n1.
import type { ChildProcess } from "node:child_process";
import { writeFile } from "node:fs/promises";
import { connect, createServer } from "node:net";
import { join } from "node:path";
import { pipeline } from "node:stream";
import type { EndpointSlice, Node, Pod, Service, ServiceSpec } from "@triarch/apimachinery";
import { seededRng, systemClock } from "@triarch/base";
import { createKubeClient, resourceRefs, type KubeClient } from "@triarch/client";
import { memoryStore } from "@triarch/etcd-server";
import { serveApi, standaloneServer } from "@triarch/kube-apiserver";
import { runCommand } from "@triarch/machine";
import { systemPlatform } from "@triarch/platform";
import { Registry, silentLogger } from "@triarch/telemetry";
import { attachProgram, createHost, createRouter, proxyProgram, startIn } from "./lab.ts";

export const hostIps = { n1: "10.1.1.11", n2: "10.1.1.12", n3: "10.1.2.13", server: "10.1.1.20", outside: "10.1.1.99" };
export type HostName = keyof typeof hostIps;

const namespace = "default";
const token = "sesame";

/** Creates the hosts, and an API server that they reach at the router's address. */
export async function startLabApi(
  folder: string,
  { advertise }: { advertise?: string } = {},
): Promise<{ client: KubeClient; close: () => Promise<void> }> {
  await createRouter();
  for (const [name, ip] of Object.entries(hostIps)) await createHost(name, ip);
  const options = {
    dataDir: join(folder, "api"),
    port: 7000,
    token,
    secure: false,
    serviceCidr: "10.96.0.0/16,fd00:96::/108",
    logLevels: "silent",
  };
  const api = await serveApi(systemPlatform, {
    ...(await standaloneServer(options, { platform: systemPlatform })),
    ...(advertise !== undefined && { advertise: { host: advertise, port: 7000 } }),
    store: memoryStore({ clock: systemClock }),
    logger: silentLogger,
    metrics: new Registry(),
  });
  const relay = createServer((socket) =>
    pipeline(socket, connect(7000, "127.0.0.1"), socket, () => socket.destroy()),
  ).listen(7001);
  const kubeconfig = {
    "current-context": "lab",
    contexts: [{ name: "lab", context: { cluster: "lab", user: "lab" } }],
    clusters: [{ name: "lab", cluster: { server: "http://10.1.1.1:7001" } }],
    users: [{ name: "lab", user: { token } }],
  };
  await writeFile(join(folder, "kubeconfig"), JSON.stringify(kubeconfig));
  const access = { servers: ["http://127.0.0.1:7000"], token, insecureSkipTlsVerify: false };
  const client = createKubeClient(
    { access, clock: systemClock, rng: seededRng(1), userAgent: "lab" },
    { platform: systemPlatform },
  );
  const close = async (): Promise<void> => {
    relay.close();
    await client.close();
    await api.close();
  };
  return { client, close };
}

/** Node nI gets 10.244.I.0/24 and fd00:244:0:I::/64; its pods get the addresses from 2 on. */
export async function addNode(
  client: KubeClient,
  folder: string,
  name: HostName,
  pods: readonly string[],
): Promise<void> {
  const prefixes = [`10.244.${name[1]}.`, `fd00:244:0:${name[1]}::`];
  const podCIDRs = [`${prefixes[0]}0/24`, `${prefixes[1]}/64`];
  await client.create<Node>(resourceRefs.nodes, {
    metadata: { name },
    spec: { podCIDRs, podCIDR: podCIDRs[0] ?? "" },
    status: {
      addresses: [{ type: "InternalIP", address: hostIps[name] }],
      conditions: [{ type: "Ready", status: "True" }],
    },
  });
  for (const [i, pod] of pods.entries()) {
    await runCommand("ip", ["netns", "add", pod], { platform: systemPlatform });
    const containers = [{ name: "app", image: "app", ports: [{ name: "http", containerPort: 8080 }] }];
    await client.create<Pod>(resourceRefs.pods, {
      metadata: { namespace, name: pod, labels: { app: pod } },
      spec: { nodeName: name, containers },
    });
    const podIPs = prefixes.map((prefix) => ({ ip: `${prefix}${i + 2}` }));
    await client.patch(
      resourceRefs.pods,
      { namespace, name: pod },
      { status: { podIP: podIPs[0]?.ip ?? "", podIPs } },
      { type: "merge", subresource: "status" },
    );
  }
  await runCommand(
    "ip",
    [
      "netns",
      "exec",
      name,
      process.execPath,
      attachProgram,
      join(folder, name),
      hostIps[name],
      podCIDRs.join(),
      ...pods,
    ],
    { platform: systemPlatform },
  );
}

export function startProxy(folder: string, name: HostName, ...flags: string[]): ChildProcess {
  return startIn(name, proxyArguments(folder, name, ...flags));
}

export function proxyArguments(folder: string, name: HostName, ...flags: string[]): string[] {
  const common =
    "--node-routes --cluster-cidr 10.244.0.0/16,fd00:244::/56 --service-cidr 10.96.0.0/16,fd00:96::/108 --vxlan-port 4789 --sync-period 3s --log-level warn";
  // The server's test server stands for a control plane port that only this host knows.
  const hostRole = "--host --reserved-ports 8080 --virtual-ip 10.1.1.10";
  const role = name === "server" ? hostRole : `--node-name ${name} --cluster-dns 10.96.0.10 --resolv-conf /dev/null`;
  const files = ["--kubeconfig", join(folder, "kubeconfig"), "--state-dir", join(folder, name)];
  return [proxyProgram, ...files, ...flags, ...`${common} ${role} --node-ip ${hostIps[name]}`.split(" ")];
}

/** A Service with TCP and UDP port 80. */
export async function addService(client: KubeClient, name: string, spec: ServiceSpec): Promise<void> {
  const ports = ["TCP", "UDP"].map((protocol) => ({
    name: protocol.toLowerCase(),
    protocol,
    port: 80,
    nodePort: 30080,
  }));
  await client.create<Service>(resourceRefs.services, { metadata: { namespace, name }, spec: { ports, ...spec } });
}

/** Makes port 8080 of one address the endpoint of a Service. */
export async function setEndpoint(client: KubeClient, service: string, ip: string): Promise<void> {
  const addressType = ip.includes(":") ? "IPv6" : "IPv4";
  const key = { namespace, name: `${service}-${addressType.toLowerCase()}` };
  const slice = {
    apiVersion: "discovery.k8s.io/v1",
    kind: "EndpointSlice",
    metadata: { ...key, labels: { "kubernetes.io/service-name": service } },
    addressType,
    endpoints: [{ addresses: [ip] }],
    ports: ["TCP", "UDP"].map((protocol) => ({ name: protocol.toLowerCase(), protocol, port: 8080 })),
  } satisfies EndpointSlice;
  await client.patch(resourceRefs.endpointSlices, key, slice, { type: "apply" });
}
