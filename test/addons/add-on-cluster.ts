// A local cluster for one add-on, and the faults that every add-on must survive.
import type { Test } from "tap";
import type { DrillReport } from "@triarch/drill";
import { TestCluster } from "../support/cluster.ts";
import { until } from "../support/until.ts";
import { printDiagnostics } from "./diagnostics.ts";
import { imageFromBinaries, removeImages, type ImageContent } from "./images.ts";

export const addOnTimeoutMs = 1_800_000;
const patienceMs = 180_000;

/** Polls slowly, because the test's own kubectl would otherwise compete with the add-on for CPU. */
export function eventually<T>(what: string, look: () => Promise<T | undefined>): Promise<T> {
  return until(what, patienceMs, look, 1_000);
}

/** @param output of `triarch drill run -o json` */
export function assertDrillPassed(t: Test, output: string): void {
  const { checks } = JSON.parse(output) as DrillReport;
  t.not(checks.length, 0);
  const failed = checks.filter(({ result }) => result !== "passed");
  t.same(failed, [], "the drill passes");
}

export class AddOnCluster {
  readonly cluster: TestCluster;
  /** They are removed with the cluster. */
  readonly images: string[] = [];

  private constructor(cluster: TestCluster) {
    this.cluster = cluster;
  }

  /** Three servers and workers on Docker. No name outside the cluster resolves. */
  static async start(t: Test, workers: number): Promise<AddOnCluster> {
    const cluster = await TestCluster.create({ runtime: "docker", basePort: 22_400, workers });
    const started = new AddOnCluster(cluster);
    t.teardown(async () => {
      if (!t.passing()) await printDiagnostics((...args) => cluster.mustKubectl(args));
      await cluster.destroy();
      await removeImages(started.images);
    });
    await cluster.up(["--no-example", "--resolv-conf", "/dev/null"]);
    return started;
  }

  async buildImage(tag: string, content: ImageContent): Promise<void> {
    this.images.push(tag);
    await imageFromBinaries(tag, content);
  }

  async kubectl(...args: readonly string[]): Promise<string> {
    return (await this.cluster.mustKubectl(args, { timeoutMs: patienceMs })).trim();
  }

  async apply(namespace: string, ...manifests: readonly string[]): Promise<void> {
    const args = ["apply", "--server-side", "--namespace", namespace, "-f", "-"];
    await this.cluster.mustKubectl(args, { input: manifests.join("\n---\n"), timeoutMs: patienceMs });
  }

  /** Returns once pods can be created in it. */
  async createNamespace(name: string): Promise<void> {
    await this.kubectl("create", "namespace", name);
    await eventually(`the service account of ${name}`, () => this.kubectl("-n", name, "get", "sa", "default"));
  }

  /** Repeats the script until the pod runs and the script succeeds. */
  run(namespace: string, pod: string, script: string): Promise<string> {
    return eventually(`${script} in ${pod}`, () =>
      this.kubectl("-n", namespace, "exec", pod, "--", "sh", "-ec", script),
    );
  }

  /** Waits until `kubectl get` prints the value at a JSONPath. */
  async untilField(object: readonly string[], path: string, value: string): Promise<void> {
    await eventually(`${path} of ${object.join(" ")} to be ${value}`, async () => {
      const found = await this.kubectl("get", ...object, "-o", `jsonpath={${path}}`);
      if (found !== value) throw new Error(`it is ${JSON.stringify(found)}`);
      return true;
    });
  }

  async killLeader(t: Test): Promise<void> {
    const { stdout } = await this.cluster.triarch(["drill", "run", "leader-kill", "-o", "json"], {
      timeoutMs: 400_000,
    });
    assertDrillPassed(t, stdout);
  }

  /** Saves a snapshot, runs `afterSnapshot`, and restores the cluster to the snapshot. */
  async restore(t: Test, afterSnapshot: () => Promise<unknown>): Promise<void> {
    const { cluster } = this;
    const file = cluster.file("backup.db");
    await cluster.mustTriarch(["snapshot", "save", file]);
    await this.kubectl("create", "configmap", "too-late");
    await afterSnapshot();
    await cluster.mustTriarch(["down"]);
    await cluster.mustTriarch(["snapshot", "restore", file]);
    await cluster.up();
    t.match((await cluster.kubectl(["get", "configmap", "too-late"])).stderr, "NotFound", "the cluster is restored");
  }
}
