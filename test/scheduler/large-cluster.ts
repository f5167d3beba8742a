// A local cluster of three servers with many hollow nodes, and ten pods on each. A long test and a benchmark use it.
import { fork } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { isReady, type Node, type Pod } from "@triarch/apimachinery";
import { seededRng, systemClock } from "@triarch/base";
import {
  createInformer,
  type KubeClient,
  kubeClientFromFile,
  resourceRefs,
  type SharedInformer,
} from "@triarch/client";
import type { DrillReport } from "@triarch/drill";
import { systemPlatform as platform } from "@triarch/platform";
import { nodeReadiness } from "@triarch/reconcile";
import { TestCluster } from "../support/cluster.ts";
import { until } from "../support/until.ts";

/** Each belongs to another Deployment. */
export const podsPerNode = 10;
export const stepTimeoutMs = 900_000;
const nodesPerProcess = 250;
const namespace = "default";
const common = { clock: systemClock, rng: seededRng(1) };
const clusterRoleBindings = {
  ...resourceRefs.clusterRoles,
  resource: "clusterrolebindings",
  kind: "ClusterRoleBinding",
};

type Report = (text: string) => void;

export class LargeCluster {
  readonly client: KubeClient;
  /** `fill` starts both. */
  readonly nodes: SharedInformer<Node>;
  readonly pods: SharedInformer<Pod>;
  readonly #resources: AsyncDisposableStack;
  readonly #cluster: TestCluster;
  readonly #report: Report;

  private constructor(resources: AsyncDisposableStack, cluster: TestCluster, client: KubeClient, report: Report) {
    this.#resources = resources;
    this.#cluster = cluster;
    this.#report = report;
    this.client = client;
    this.nodes = createInformer<Node>(
      {
        ...common,
        client,
        ref: resourceRefs.nodes,
        indexers: { ready: (node) => [nodeReadiness(node)] },
      },
      { platform },
    );
    this.pods = createInformer<Pod>(
      {
        ...common,
        client,
        ref: resourceRefs.pods,
        select: { namespace },
        indexers: { ready: (pod) => [String(isReady(pod))] },
      },
      { platform },
    );
  }

  /** Starts the servers. @param report receives the time of each step */
  static async start(resources: AsyncDisposableStack, basePort: number, report: Report): Promise<LargeCluster> {
    const cluster = await TestCluster.create({ runtime: "hollow", basePort, workers: 0 });
    resources.defer(() => cluster.destroy());
    await cluster.up(["--no-example", "--log-level", "warn", "--node-cidr-mask-size", "26"]);
    const client = await kubeClientFromFile(cluster.kubeconfig, { ...common, userAgent: "test" }, { platform });
    resources.defer(() => client.close());
    return new LargeCluster(resources, cluster, client, report);
  }

  /** Starts the nodes, and rolls out all Deployments at once. Resolves when every pod is ready. */
  async fill(nodeCount: number, deploymentCount = podsPerNode): Promise<void> {
    const { signal } = this.#resources.adopt(new AbortController(), (stop) => stop.abort());
    await Promise.all([this.nodes.start(signal), this.pods.start(signal)]);
    await this.#authorizeNodes();
    for (let first = 0; first < nodeCount; first += nodesPerProcess) {
      const count = Math.min(nodesPerProcess, nodeCount - first);
      this.#resources.use(startNodes(this.#cluster, first, count));
      await this.#reach("ready nodes", first + count, () => this.nodes.lister.count("ready", "True"));
    }
    const deployments = Array.from({ length: deploymentCount }, (_, i) => deployment(`app-${i}`, nodeCount));
    await Promise.all(deployments.map((object) => this.client.create(resourceRefs.deployments, object)));
    await this.#reach("ready pods", deploymentCount * nodeCount, () => this.pods.lister.count("ready", "true"));
  }

  /** An environment makes it a new process, as a user's is. */
  forecast(): Promise<string> {
    return this.#cluster.mustTriarch(["forecast"], { env: {} });
  }

  async drill(name: string): Promise<DrillReport> {
    const { stdout, stderr } = await this.#cluster.triarch(["drill", "run", name, "-o", "json"], {
      timeoutMs: stepTimeoutMs,
    });
    if (stdout === "") throw new Error(`the drill printed no report: ${stderr}`);
    return JSON.parse(stdout) as DrillReport;
  }

  /** The Node authorizer lets a kubelet with its own identity list volumes; the role system:node does not. */
  async #authorizeNodes(): Promise<void> {
    await this.client.create(resourceRefs.clusterRoles, {
      metadata: { name: "volume-reader" },
      rules: [{ apiGroups: [""], resources: ["persistentvolumes"], verbs: ["list", "watch"] }],
    });
    for (const name of ["system:node", "volume-reader"]) {
      await this.client.create(clusterRoleBindings, {
        metadata: { name: `hollow-nodes:${name}` },
        roleRef: { apiGroup: "rbac.authorization.k8s.io", kind: "ClusterRole", name },
        subjects: [{ kind: "User", name: "hollow-nodes" }],
      });
    }
  }

  async #reach(what: string, wanted: number, count: () => number): Promise<void> {
    const startedMs = performance.now();
    await until(`${wanted} ${what}`, stepTimeoutMs, async () => {
      if (count() !== wanted) throw new Error(`there are ${count()}`);
      return true;
    });
    this.#report(`${wanted} ${what} after ${Math.round((performance.now() - startedMs) / 1_000)} s`);
  }
}

function startNodes(cluster: TestCluster, first: number, count: number): AsyncDisposable {
  const program = join(import.meta.dirname, "hollow-node-group.ts");
  const child = fork(program, [cluster.dataDir, cluster.file("nodes"), String(first), String(count)], {
    stdio: ["ignore", process.stderr, process.stderr, "ipc"],
    // Linux shares CPU time among sessions. Each of the cluster's processes has its own, so each group gets one too.
    detached: true,
  });
  const exited = once(child, "exit");
  return {
    async [Symbol.asyncDispose]() {
      child.kill("SIGKILL");
      await exited;
    },
  };
}

function deployment(name: string, replicas: number) {
  const labels = { app: name };
  const containers = [{ name: "c", image: "pause:1", resources: { requests: { cpu: "10m", memory: "16Mi" } } }];
  return {
    metadata: { namespace, name },
    spec: {
      replicas,
      selector: { matchLabels: labels },
      template: { metadata: { labels }, spec: { containers } },
    },
  };
}
