// The cluster on which the runbook is executed, and what no procedure may change in it.
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import type { Test } from "tap";
import { healthy } from "../hosts/servers.ts";
import { patienceMs } from "../hosts/test-host.ts";
import type { HostLab } from "../lab/host-lab.ts";
import { dataDir, type LabHost } from "../lab/lab-host.ts";
import { until } from "../support/until.ts";

export const virtualIp = "192.0.2.100";
/** Kubeconfigs on a1. */
const revoked = ["bob", "s3"];

/** s1 and a1 each run a pod with a volume, in a namespace of the node's name. s3 is the server that gets removed. */
type Hosts = Readonly<Record<"s1" | "s2" | "s3" | "a1", LabHost>>;

export class RunbookSite {
  readonly hosts: Hosts;
  /** The value of each Secret, and the content of each volume's file. */
  readonly #content = randomUUID();

  private constructor(hosts: Hosts) {
    this.hosts = hosts;
  }

  /** Three servers and an agent, with default settings and a virtual IP. */
  static async install(lab: HostLab): Promise<RunbookSite> {
    const s1 = await lab.addHost("s1", "192.0.2.11");
    const s2 = await lab.addHost("s2", "192.0.2.12");
    const s3 = await lab.addHost("s3", "192.0.2.13");
    const a1 = await lab.addHost("a1", "192.0.2.21");
    const install = (host: LabHost, flags: string) => host.run(`triarch service install ${flags}`);
    await install(s1, `server --cluster-init --worker --virtual-ip ${virtualIp}`);
    const joining = `--join ${virtualIp} --token ${await s1.triarch("token", "create", "--role", "server")}`;
    await Promise.all([
      install(s2, `server ${joining}`),
      install(s3, `server ${joining}`),
      install(a1, `agent ${joining}`),
    ]);
    const site = new RunbookSite({ s1, s2, s3, a1 });
    for (const user of ["alice", "bob"])
      await a1.machine.disk.write(user, await s1.triarch("kubeconfig", "--user", user, "--group", "system:masters"));
    await Promise.all([site.#deploy(s1), site.#deploy(a1)]);
    return site;
  }

  /** Through the virtual IP, with a kubeconfig from before every procedure. */
  kubectl(...args: string[]): Promise<string> {
    return this.hosts.a1.kubectl("--kubeconfig", "alice", ...args);
  }

  /** Revokes an administrator, and kills s3, whose disk is kept as it was then. */
  async loseCredentials(): Promise<void> {
    const { s1, s3, a1 } = this.hosts;
    await s3.copyTo(`${dataDir}/kubeconfig`, a1, "s3");
    for (const kubeconfig of revoked) await this.kubectl("--kubeconfig", kubeconfig, "get", "secrets");
    await s1.triarch("kubeconfig", "revoke", "bob");
    await s3.crash();
    await s3.run(`cp -a ${dataDir} kept; rm -r kept/run`);
  }

  /** A removal takes seconds to reach every server. After that, no comparison waits for a revocation. */
  async removalIsKnown(servers: readonly LabHost[]): Promise<void> {
    for (const server of servers) {
      const read = ["--kubeconfig", "s3", "--server", server.url, "get", "secrets"];
      await until(`${server.name} to reject s3`, patienceMs, () =>
        assert.rejects(this.kubectl(...read), /must be logged in/).then(() => true),
      );
    }
  }

  /** Leaves a file in the container itself, which a replacement would not have. */
  async markContainer(node: LabHost): Promise<void> {
    await this.inPod(node, "echo original > /tmp/container");
  }

  /** @param servers all that should vote. @param nodes those that run */
  async compare(t: Test, servers: readonly LabHost[], nodes = [this.hosts.s1, this.hosts.a1]): Promise<void> {
    const [first] = servers;
    assert.ok(first);
    await Promise.all(servers.map((server) => this.compareAccess(t, server)));
    for (const node of nodes) {
      const found = await this.inPod(node, "cat /data/file /tmp/container 2>&1; true");
      t.equal(found, `${this.#content}\noriginal`, `the volume and the container on ${node.name}`);
    }
    const { s3 } = this.hosts;
    await s3.copyTo("kept", s3, dataDir);
    const refusal = { exitCode: 1, stderr: /s3 was removed from the cluster/ };
    t.match(await s3.try("server", "--join", first.url), refusal, "the removed server stays out");
    const { members } = await (nodes.includes(this.hosts.s1) ? healthy(first, servers.length) : first.status());
    t.same(members.map(({ name }) => name).sort(), servers.map(({ name }) => name).sort(), "the members");
  }

  /** The Secrets and the revocations, at one server's own address. */
  async compareAccess(t: Test, server: LabHost): Promise<void> {
    const read = ["--server", server.url, "get", "secrets", "-A", "-l", "runbook", "-o", "jsonpath={..password}"];
    t.same(
      (await this.kubectl(...read)).split(" ").map(atob),
      [this.#content, this.#content],
      `the Secrets on ${server.name}`,
    );
    for (const kubeconfig of revoked)
      await t.rejects(
        this.kubectl("--kubeconfig", kubeconfig, ...read),
        /must be logged in/,
        `${server.name} rejects ${kubeconfig}`,
      );
  }

  inPod({ name }: LabHost, script: string): Promise<string> {
    return until(
      `the pod on ${name}`,
      patienceMs,
      () => this.kubectl("-n", name, "exec", "db-0", "--", "sh", "-c", script),
      500,
    );
  }

  async #deploy(node: LabHost): Promise<void> {
    const file = `${node.name}.json`;
    const list = { apiVersion: "v1", kind: "List", items: workload(node.name, this.#content) };
    await this.hosts.a1.machine.disk.write(file, JSON.stringify(list));
    await this.kubectl("create", "-f", file);
    await this.inPod(node, `echo ${this.#content} > /data/file`);
    await this.markContainer(node);
  }
}

function workload(node: string, password: string): readonly object[] {
  const labels = { runbook: "db" };
  const metadata = { name: "db", namespace: node, labels };
  const volumeMounts = [{ name: "data", mountPath: "/data" }];
  const pod = {
    nodeSelector: { "kubernetes.io/hostname": node },
    terminationGracePeriodSeconds: 1,
    containers: [{ name: "db", image: "triarch/busybox:local", command: ["sleep", "3600"], volumeMounts }],
  };
  const claim = { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Mi" } } };
  const spec = {
    selector: { matchLabels: labels },
    template: { metadata: { labels }, spec: pod },
    volumeClaimTemplates: [{ metadata: { name: "data" }, spec: claim }],
  };
  return [
    { apiVersion: "v1", kind: "Namespace", metadata: { name: node } },
    { apiVersion: "v1", kind: "Secret", metadata, stringData: { password } },
    { apiVersion: "apps/v1", kind: "StatefulSet", metadata, spec },
  ];
}
