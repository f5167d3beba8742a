// The controller manager, the scheduler and hollow kubelets of a test. Each is a thread, so none outlives this process.
import { randomUUID } from "node:crypto";
import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { Worker } from "node:worker_threads";
import { isReady, type Node, type ServiceAccount } from "@triarch/apimachinery";
import { seededRng, systemClock } from "@triarch/base";
import { type ClusterAccess, createKubeClient, renderKubeconfig, resourceRefs } from "@triarch/client";
import type { ServerOptions } from "@triarch/kube-apiserver";
import { ensureCa, ensureCertificate } from "@triarch/pki";
import { systemPlatform } from "@triarch/platform";
import { programCommand } from "@triarch/supervisor";
import { loopback } from "./port-block.ts";

const readyTimeoutMs = 60_000;
const readyPollMs = 50;

interface Component {
  readonly name: string;
  readonly program: string;
  readonly token: string;
  readonly user: { readonly name: string; readonly uid: string; readonly groups: readonly string[] };
  readonly flags: Readonly<Record<string, string | number>>;
}

interface Supervision {
  readonly signal: AbortSignal;
  readonly onFailure: (error: Error) => void;
}

export interface Components {
  /** What the servers need to authenticate the components and to reach the kubelets. */
  readonly serverOptions: Partial<ServerOptions>;
  /** Resolves when pods can be scheduled. */
  start(serverPorts: readonly number[], resources: AsyncDisposableStack, supervision: Supervision): Promise<void>;
}

export async function prepareComponents(server: ServerOptions, kubeletPorts: readonly number[]): Promise<Components> {
  const folder = join(server.dataDir, "components");
  await mkdir(folder, { recursive: true, mode: 0o700 });
  // envtest does not write the CA of the serving certificate, so that certificate is the trust anchor.
  await writeFile(join(folder, "root-ca.crt"), server.tls?.certificatePem ?? "");
  const components = componentsOf(folder, kubeletPorts);
  const observer = { token: randomUUID(), user: { name: "system:apiserver", uid: "", groups: ["system:masters"] } };
  return {
    serverOptions: {
      tokens: [...server.tokens, observer, ...components.map(({ token, user }) => ({ token, user }))],
      kubeletClient: await issueKubeletCertificates(folder),
      furnishesNamespaces: false,
    },
    start: async (serverPorts, resources, { signal, onFailure }) => {
      const servers = serverPorts.map((port) => `https://${loopback}:${port}`);
      // The suite's certificate may not name loopback, and the ports belong to this process and its children.
      const accessOf = (token: string): ClusterAccess => ({ servers, token, insecureSkipTlsVerify: true });
      const exited = new AbortController();
      exited.signal.addEventListener("abort", () => onFailure(exited.signal.reason as Error));
      for (const component of components) {
        const kubeconfig = join(folder, `${component.name}.kubeconfig`);
        const names = { cluster: "test", user: component.name };
        await writeFile(kubeconfig, renderKubeconfig(names, servers[0] ?? "", accessOf(component.token)));
        resources.use(startThread(component, kubeconfig, (error) => exited.abort(error)));
      }
      await waitUntilReady(accessOf(observer.token), kubeletPorts.length, AbortSignal.any([signal, exited.signal]));
    },
  };
}

function componentsOf(folder: string, kubeletPorts: readonly number[]): readonly Component[] {
  const controlling = (program: string, flags: Component["flags"]): Component => ({
    name: program,
    program,
    token: randomUUID(),
    user: { name: `system:kube-${program}`, uid: "", groups: [] },
    flags: { "leader-elect": "false", ...flags },
  });
  const kubelet = (port: number, i: number): Component => {
    const name = `node-${i + 1}`;
    const flags = {
      runtime: "hollow",
      "node-name": name,
      "node-ip": loopback,
      port,
      "data-dir": join(folder, name),
      "cluster-id": "test",
      "tls-cert": join(folder, "kubelet.crt"),
      "tls-key": join(folder, "kubelet.key"),
      "client-ca": join(folder, "ca.crt"),
    };
    const user = { name: `system:node:${name}`, uid: "", groups: ["system:nodes"] };
    return { name, program: "kubelet", token: randomUUID(), user, flags };
  };
  return [
    controlling("controller-manager", {
      "use-service-account-credentials": "true",
      "root-ca-file": join(folder, "root-ca.crt"),
    }),
    controlling("scheduler", {}),
    ...kubeletPorts.map(kubelet),
  ];
}

async function issueKubeletCertificates(folder: string): Promise<ServerOptions["kubeletClient"]> {
  const validity = { nowMs: Date.now(), validityDays: 365 };
  const ca = await ensureCa(
    folder,
    "ca",
    { commonName: "kubelets of a test", ...validity },
    { platform: systemPlatform },
  );
  const serving = { commonName: "kubelet", ipAddresses: [loopback], usages: ["server"] } as const;
  await ensureCertificate(folder, "kubelet", ca, { ...serving, ...validity }, { platform: systemPlatform });
  const client = { commonName: "kube-apiserver", organizations: ["system:masters"], usages: ["client"] } as const;
  const pair = await ensureCertificate(
    folder,
    "kubelet-client",
    ca,
    { ...client, ...validity },
    { platform: systemPlatform },
  );
  return { ...pair, caPem: ca.certificatePem };
}

function startThread(component: Component, kubeconfig: string, onExit: (error: Error) => void): AsyncDisposable {
  const { name, program } = component;
  const flags = { ...component.flags, kubeconfig, "health-port": 0, "log-level": "error" };
  const argv = Object.entries(flags).map(([flag, value]) => `--${flag}=${value}`);
  const worker = new Worker(programCommand(program).at(-1) ?? "", { name, argv });
  const exited = (code: number): void => onExit(new Error(`${name} exited with code ${code}`));
  worker.on("error", (cause) => onExit(new Error(`${name} failed: ${String(cause)}`, { cause }))).once("exit", exited);
  return { [Symbol.asyncDispose]: async () => void (await worker.off("exit", exited).terminate()) };
}

async function waitUntilReady(access: ClusterAccess, nodeCount: number, signal: AbortSignal): Promise<void> {
  const client = createKubeClient(
    { access, clock: systemClock, rng: seededRng(1), userAgent: "triarch-testing" },
    { platform: systemPlatform },
  );
  const isSchedulable = (node: Node): boolean =>
    isReady(node) && node.spec?.taints?.some(({ key }) => key === "node.kubernetes.io/not-ready") !== true;
  const endMs = performance.now() + readyTimeoutMs;
  try {
    while (performance.now() < endMs) {
      signal.throwIfAborted();
      const nodes = await client.list<Node>(resourceRefs.nodes);
      const accounts = await client.list<ServiceAccount>(resourceRefs.serviceAccounts, { namespace: "default" });
      if (nodes.items.filter(isSchedulable).length >= nodeCount && accounts.items.length > 0) return;
      await delay(readyPollMs);
    }
    throw new Error(`the controllers and nodes were not ready within ${readyTimeoutMs / 1000} s`);
  } finally {
    await client.close();
  }
}
