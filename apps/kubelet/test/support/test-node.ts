// A real kubelet as a process and a real API server, for one test. What is started here is ended here.
import { spawn, type ChildProcess } from "node:child_process";
import { mkdtemp, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import type { Node, Pod } from "@triarch/apimachinery";
import { seededRng, systemClock } from "@triarch/base";
import { createKubeClient, renderKubeconfig, resourceRefs, type ClusterAccess, type KubeClient } from "@triarch/client";
import { removeMountedTree } from "@triarch/machine";
import { ensureCa, issueCertificate, type CertificateRequest, type KeyPair } from "@triarch/pki";
import { systemPlatform as platform } from "@triarch/platform";
import { freePort, waitFor } from "@triarch/test-support";

const kubeletProgram = fileURLToPath(new URL("../../src/main.ts", import.meta.url));
const host = "127.0.0.1";

/** Set in a session that has its own containerd. */
export const criEndpoint = process.env["KUBELET_TEST_CRI"];
/** The runtime of the current session. */
export const sessionRuntime = criEndpoint === undefined ? "docker" : "cri";

export interface TestNode {
  readonly client: KubeClient;
  readonly name: string;
  readonly clusterId: string;
  readonly kubeletPort: number;
  /** The node's own, which has no access to the kubelet API. */
  readonly nodeCertificate: { readonly cert: string; readonly key: string };
  readonly clientCertificate: { readonly cert: string; readonly key: string; readonly ca: string };
  readonly dataDir: string;
  readonly kubeletPid: () => number | undefined;
  /** Starts the process and waits for nothing. */
  spawnKubelet(args?: readonly string[], env?: Readonly<Record<string, string>>): void;
  startKubelet(args?: readonly string[], env?: Readonly<Record<string, string>>): Promise<void>;
  /** @returns the exit code */
  stopKubelet(signal?: NodeJS.Signals): Promise<number | null>;
  stopApiServer(): Promise<void>;
  startApiServer(): Promise<void>;
  close(): Promise<void>;
}

export async function startTestNode(
  runtime: "docker" | "cri" | "hollow",
  podCidr: string,
  kubeletArgs: readonly string[] = [],
): Promise<TestNode> {
  const folder = await mkdtemp(join(tmpdir(), "kubelet-test-"));
  const file = (name: string): string => join(folder, name);
  const [apiPort, kubeletPort, healthPort] = await Promise.all([freePort(), freePort(), freePort()]);
  const name = "node-1";
  const clusterId = process.env["KUBELET_TEST_CLUSTER"] ?? `kubelet-test-${process.pid}`;
  const endpoint = runtime === "cri" ? [`--container-runtime-endpoint=${criEndpoint ?? ""}`] : [];
  const children = new Set<ChildProcess>();
  const start = (program: string, args: readonly string[], env = {}): ChildProcess => {
    const child = spawn(process.execPath, [program, ...args], {
      stdio: ["ignore", "ignore", "inherit"],
      env: { ...process.env, ...env },
    });
    children.add(child);
    child.once("exit", () => children.delete(child));
    return child;
  };
  const stop = async (child: ChildProcess | undefined, signal: NodeJS.Signals = "SIGTERM"): Promise<number | null> => {
    if (child === undefined || !children.has(child)) return child?.exitCode ?? null;
    const exited = new Promise<number | null>((resolve) => child.once("exit", resolve));
    child.kill(signal);
    return exited;
  };

  // The authority is made first, so that the kubelet comes with a node's identity and nothing more.
  const validity = { nowMs: Date.now(), validityDays: 1 };
  const ca = await ensureCa(join(file("api"), "pki"), "ca", { commonName: "kubelet test", ...validity }, { platform });
  const issue = (commonName: string, more: Partial<CertificateRequest>): Promise<KeyPair> =>
    issueCertificate(ca, { commonName, usages: ["client"], ...validity, ...more });
  const [admin, identity, serving, caller] = await Promise.all([
    issue("kubernetes-admin", { organizations: ["system:masters"] }),
    issue(`system:node:${name}`, { organizations: ["system:nodes"] }),
    issue(name, { usages: ["server"], ipAddresses: [host] }),
    issue("kube-apiserver-kubelet-client", {}),
  ]);
  const access = (pair: KeyPair): ClusterAccess => ({
    servers: [`https://${host}:${apiPort}`],
    caPem: ca.certificatePem,
    clientCertificatePem: pair.certificatePem,
    clientKeyPem: pair.keyPem,
    insecureSkipTlsVerify: false,
  });
  // Loaded here, because many tests use this module without a node.
  const { prepareApiServer } = await import("./api-server.ts");
  const apiServer = await prepareApiServer(file("api"), apiPort);
  const kubeconfig = renderKubeconfig({ cluster: "test", user: name }, `https://${host}:${apiPort}`, access(identity));
  await writeFile(file("kubeconfig"), kubeconfig);
  const client = createKubeClient(
    {
      access: access(admin),
      clock: systemClock,
      rng: seededRng(1),
      userAgent: "kubelet-test",
    },
    { platform },
  );
  await writeFile(file("tls.crt"), serving.certificatePem);
  await writeFile(file("tls.key"), serving.keyPem);
  await writeFile(file("ca.crt"), ca.certificatePem);

  let kubelet: ChildProcess | undefined;
  const node: TestNode = {
    client,
    name,
    clusterId,
    kubeletPort,
    nodeCertificate: { cert: identity.certificatePem, key: identity.keyPem },
    clientCertificate: { cert: caller.certificatePem, key: caller.keyPem, ca: ca.certificatePem },
    dataDir: file("node"),
    kubeletPid: () => kubelet?.pid,
    spawnKubelet(args = [], env = {}) {
      kubelet = start(
        kubeletProgram,
        [
          ...[
            "--node-name",
            name,
            "--node-ip",
            host,
            "--port",
            String(kubeletPort),
            "--kubeconfig",
            file("kubeconfig"),
          ],
          ...["--data-dir", file("node"), "--runtime", runtime, "--cluster-id", clusterId],
          ...["--health-port", String(healthPort), "--tls-cert", file("tls.crt"), "--tls-key", file("tls.key")],
          ...["--client-ca", file("ca.crt"), "--log-level", process.env["KUBELET_LOG"] ?? "error"],
          ...endpoint,
          ...kubeletArgs,
          ...args,
        ],
        env,
      );
    },
    async startKubelet(args, env) {
      node.spawnKubelet(args, env);
      await waitFor(() => client.get<Node>(resourceRefs.nodes, { name }).catch(() => undefined), {
        what: "the node is registered",
      });
      await client.patch(
        resourceRefs.nodes,
        { name },
        { spec: { podCIDR: podCidr.split(",")[0], podCIDRs: podCidr.split(",") } },
        { type: "merge" },
      );
      // Check the kubelet itself, because the API's status may be from the previous kubelet.
      await waitFor(
        async () => {
          const response = await fetch(`http://${host}:${healthPort}/readyz`).catch(() => undefined);
          return response?.status === 200 ? true : undefined;
        },
        { what: "the kubelet is ready" },
      );
      await waitFor(
        async () => {
          const { status } = await client.get<Node>(resourceRefs.nodes, { name });
          return status?.conditions?.find((condition) => condition.type === "Ready")?.status === "True"
            ? true
            : undefined;
        },
        { what: "the node is ready" },
      );
    },
    stopKubelet: (signal) => stop(kubelet, signal),
    stopApiServer: () => apiServer.stop(),
    startApiServer: () => apiServer.start(),
    async close() {
      await stop(kubelet);
      await client.close();
      await apiServer.stop();
      for (const child of children) child.kill("SIGKILL");
      await removeMountedTree(folder, { platform });
    },
  };
  try {
    await apiServer.start();
    await node.startKubelet();
  } catch (error) {
    await node.close();
    throw error;
  }
  return node;
}

export async function podWhere(
  client: KubeClient,
  name: string,
  what: string,
  holds: (pod: Pod) => boolean,
  limitMs?: number,
): Promise<Pod> {
  let last: Pod | undefined;
  try {
    return await waitFor(
      async () => {
        last = await client.get<Pod>(resourceRefs.pods, { namespace: "default", name }).catch(() => undefined);
        return last !== undefined && holds(last) ? last : undefined;
      },
      { what: `pod ${name}: ${what}`, timeoutMs: limitMs },
    );
  } catch (error) {
    throw new Error(`${String(error)}; status ${JSON.stringify(last?.status)}`, { cause: error });
  }
}

export async function podGone(client: KubeClient, name: string): Promise<void> {
  await waitFor(
    async () => {
      const { items } = await client.list<Pod>(resourceRefs.pods, { namespace: "default" });
      return items.some((pod) => pod.metadata?.name === name) ? undefined : true;
    },
    { what: `pod ${name} is gone` },
  );
}

export function isReady(pod: Pod): boolean {
  return (
    pod.status?.conditions?.some((condition) => condition.type === "Ready" && condition.status === "True") === true
  );
}
