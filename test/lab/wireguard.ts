// WireGuard in the lab, whose kernel has no module: wireguard-go keeps a device of the name that triarch uses.
import { spawn } from "node:child_process";
import { once } from "node:events";
import type { Disk } from "@triarch/lab";
import { hostNames } from "@triarch/machine";
import { patienceMs } from "../hosts/test-host.ts";
import { until } from "../support/until.ts";
import type { HostShape } from "./host-lab.ts";
import type { LabHost } from "./lab-host.ts";
import { apply } from "./web-pod.ts";

export const device = hostNames.wireGuard;
/** Every probe pod serves it, so a capture that has it has seen a pod's payload. */
export const payload = "plain-text-payload";
export const startWireGuardGo = "systemctl enable --now wireguard-go";

const unit = `[Unit]
Before=triarch-server.service triarch-agent.service
StartLimitIntervalSec=0
[Service]
ExecStart=wireguard-go --foreground ${device}
ExecStartPost=sh -c 'until wg show ${device}; do sleep 0.1; done'
Restart=always
[Install]
WantedBy=multi-user.target
`;

/** The machine has WireGuard once `startWireGuardGo` has run. */
export const wireGuardShape: HostShape = {
  packages: ["wireguard-go", "wireguard-tools"],
  prepare: (disk: Disk) => disk.write("/etc/systemd/system/wireguard-go.service", unit, 0o644),
};

export function publicKeyOf(host: LabHost): Promise<string> {
  return host.run(`wg show ${device} public-key`);
}

export async function peerKeysOf(host: LabHost): Promise<string[]> {
  return (await host.run(`wg show ${device} peers`)).split("\n");
}

/** A pod on each node, and a Service for it, both with the node's name. Each serves `payload`, and a large file. */
export async function startProbePods(server: LabHost, nodes: readonly string[]): Promise<Map<string, string[]>> {
  const serve = `cd /tmp; echo ${payload} >index.html; head -c 300000 /dev/urandom >large; echo started; exec httpd -f -p 8080`;
  const manifestOf = (node: string): string => `apiVersion: v1
kind: Pod
metadata: {name: ${node}, labels: {probe: ${node}}}
spec:
  nodeName: ${node}
  terminationGracePeriodSeconds: 1
  containers: [{name: web, image: "triarch/busybox:local", command: [sh, -c, "${serve}"]}]
---
apiVersion: v1
kind: Service
metadata: {name: ${node}}
spec: {type: NodePort, ipFamilyPolicy: PreferDualStack, selector: {probe: ${node}}, ports: [{port: 80, targetPort: 8080}]}`;
  await apply(server, nodes.map(manifestOf).join("\n---\n"));
  await server.kubectl("wait", "--for=condition=Ready", "pod", ...nodes, "--timeout=180s");
  const addresses = new Map<string, string[]>();
  for (const node of nodes) {
    const ips = await server.kubectl("get", "pod", node, "-o", "jsonpath={.status.podIPs[*].ip}");
    addresses.set(node, ips.split(" "));
  }
  return addresses;
}

export function urlOf(ip: string, port = 8080): string {
  return `http://${ip.includes(":") ? `[${ip}]` : ip}:${port}`;
}

export function inPod(server: LabHost, pod: string, script: string): Promise<string> {
  return server.kubectl("exec", pod, "--", "sh", "-c", script);
}

/** Waits until the pod gets `payload` from the URL. */
export function awaitFetch(server: LabHost, pod: string, url: string): Promise<boolean> {
  return until(`${url} from ${pod}`, patienceMs, async () => {
    return (await inPod(server, pod, `timeout 3 wget -qO- ${url}`)) === payload || undefined;
  });
}

/** The words that run a program of the outer machine in the host's network namespace. */
export function networkOf({ machine }: LabHost): string[] {
  return ["nsenter", ...machine.enter.filter((word) => word.startsWith("--target=")), "--net"];
}

/** @param enter the words that run a program where the interface is. @returns what has passed it during `action` */
export async function capture(enter: readonly string[], link: string, action: () => Promise<unknown>): Promise<string> {
  const tcpdump = spawn("env", [...enter, "tcpdump", "-Z", "root", "--immediate-mode", "-nlA", "-i", link]);
  const chunks: Buffer[] = [];
  tcpdump.stdout.on("data", (chunk: Buffer) => chunks.push(chunk));
  const closed = once(tcpdump, "close");
  try {
    await once(tcpdump.stderr, "data");
    await action();
  } finally {
    tcpdump.kill();
    await closed;
  }
  return Buffer.concat(chunks).toString("latin1");
}
