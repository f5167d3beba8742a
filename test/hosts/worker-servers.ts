// Three installed servers that run pods on Docker with node failover, and an administrator's machine beside them.
import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { DrillReport } from "@triarch/drill";
import type { LightLab } from "@triarch/lab";
import { addHost } from "./light-host.ts";
import { formCluster, healthy } from "./servers.ts";
import type { TestHost } from "./test-host.ts";

export class WorkerServers {
  readonly servers: readonly [TestHost, TestHost, TestHost];
  readonly #laptop: TestHost;

  private constructor(servers: WorkerServers["servers"], laptop: TestHost) {
    this.servers = servers;
    this.#laptop = laptop;
  }

  /** @param program the command line of another checkout */
  static async start(lab: LightLab, program?: string): Promise<WorkerServers> {
    const add = (index: number): Promise<TestHost> => addHost(lab, `s${index}`, `192.0.2.1${index}`, program);
    const servers = [await add(1), await add(2), await add(3)] as const;
    const laptop = await addHost(lab, "laptop", "192.0.2.50", program);
    await formCluster(servers, () => ["--worker", "--allow-faults", "--resolv-conf=/dev/null"], "--node-failover=10s");
    await healthy(servers[0], servers.length);
    await writeFile(join(laptop.folder, "admin"), await servers[0].triarch("kubeconfig"));
    return new WorkerServers(servers, laptop);
  }

  /** Runs `machine-loss` on another server, after making one lead both the store and the controllers. */
  async loseLeader(): Promise<{ readonly leader: string; readonly report: DrillReport }> {
    const [s1] = this.servers;
    const { members } = await healthy(s1, this.servers.length);
    const lease = ["-n", "kube-system", "get", "lease", "kube-controller-manager"];
    const holder = await s1.kubectl(...lease, "-o", "jsonpath={.spec.holderIdentity}");
    const member = members.find(({ name }) => holder.startsWith(name));
    assert.ok(member, `a server holds the controllers' Lease: ${holder}`);
    if (member.role !== "leader") await s1.triarch("move-leader", member.name);
    const survivor = this.servers.find(({ name }) => name !== member.name) ?? s1;
    return { leader: member.name, report: await runDrill(survivor, ["machine-loss"]) };
  }

  drillRemotely(...args: string[]): Promise<DrillReport> {
    return runDrill(this.#laptop, [...args, "--kubeconfig=admin"]);
  }
}

export async function runDrill(host: TestHost, args: readonly string[]): Promise<DrillReport> {
  const { stdout, stderr } = await host.tryPatiently("drill", "run", ...args, "--yes", "-o", "json");
  assert.notEqual(stdout, "", stderr);
  return JSON.parse(stdout) as DrillReport;
}
