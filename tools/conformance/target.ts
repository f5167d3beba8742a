// The cluster that a suite runs on: a local one on Docker or containerd, or three installed servers on CRI-O.
import { cp, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { needsCrio, startCrioServers } from "../../test/hosts/crio-servers.ts";
import { TestCluster } from "../../test/support/cluster.ts";

export const runtimeNames = ["docker", "cri", "crio"] as const;
export type RuntimeName = (typeof runtimeNames)[number];

export interface Target {
  readonly kubeconfig: string;
  /** The command prefix that enters a network from which the API is reachable. */
  readonly enter: readonly string[];
  /** Absent on CRI-O. */
  readonly local?: TestCluster;
  apply(manifest: string): Promise<void>;
  /** Loads an archive of Docker's into the runtime of every node. */
  importImages(archive: string): Promise<void>;
}

export interface TargetOptions {
  readonly runtime: RuntimeName;
  readonly servers: number;
  readonly agents: number;
  /** Further flags of `triarch up`. */
  readonly flags: readonly string[];
  /** Gets the cluster's logs. */
  readonly logDir: string;
}

const importTimeoutMs = 900_000;

/** The cluster is removed with `resources`. */
export async function startTarget(options: TargetOptions, resources: AsyncDisposableStack): Promise<Target> {
  const { runtime, servers, agents: workers, logDir } = options;
  if (runtime === "crio") return startOnCrio(logDir, resources);
  const cluster = await TestCluster.create({ runtime, basePort: 20_000, masters: servers, workers });
  resources.defer(() => cluster.destroy());
  resources.defer(() => saveLogs(cluster.dataDir, logDir));
  await cluster.up(["--no-example", ...options.flags]);
  return {
    kubeconfig: cluster.kubeconfig,
    enter: [],
    local: cluster,
    apply: async (input) => void (await cluster.mustKubectl(["apply", "-f", "-"], { input })),
    importImages: async (archive) =>
      void (await cluster.mustTriarch(["image", "import", archive], { timeoutMs: importTimeoutMs })),
  };
}

async function startOnCrio(logDir: string, resources: AsyncDisposableStack): Promise<Target> {
  const missing = await needsCrio();
  if (missing !== false) throw new Error(`--runtime crio ${missing}`);
  const { lab, servers } = await startCrioServers(resources);
  for (const { dataDir, name } of servers) resources.defer(() => saveLogs(dataDir, join(logDir, name)));
  const [first] = servers;
  return {
    kubeconfig: first.kubeconfig,
    enter: lab.machine(first.name).network.enter,
    async apply(manifest) {
      const file = join(first.folder, "manifest.yaml");
      await writeFile(file, manifest);
      await first.kubectl("apply", "-f", file);
    },
    async importImages(archive) {
      for (const server of servers) {
        const { exitCode, stderr } = await server.tryPatiently("image", "import", archive);
        if (exitCode !== 0) throw new Error(stderr);
      }
    },
  };
}

function saveLogs(dataDir: string, logDir: string): Promise<void> {
  return cp(join(dataDir, "logs"), logDir, { recursive: true }).catch(console.error);
}
