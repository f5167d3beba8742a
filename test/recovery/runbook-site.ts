// The cluster on which the runbook is executed, and what no procedure may change in it.
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { cp, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { Test } from "tap";
import type { Lab } from "../hosts/lab.ts";
import { healthy } from "../hosts/servers.ts";
import { patienceMs, type TestHost } from "../hosts/test-host.ts";
import { until } from "../support/until.ts";
import { runScript } from "./procedures.ts";

export const virtualIp = "192.0.2.100";
export const urlOf = ({ address }: Pick<TestHost, "address">): string => `https://${address}:6443`;

/** s1 and a1 each run a pod with a volume, in a namespace of the node's name. s3 is the server that gets removed. */
type Hosts = Readonly<Record<"s1" | "s2" | "s3" | "a1", TestHost>>;

export class Site {
  readonly hosts: Hosts;
  /** The value of each Secret, and the content of each volume's file. */
  readonly #content = randomUUID();

  private constructor(hosts: Hosts) {
    this.hosts = hosts;
  }

  /** Three servers and an agent, with default settings and a virtual IP. */
  static async install(lab: Lab): Promise<Site> {
    await lab.addRouter();
    const s1 = await lab.addHost("s1", "192.0.2.11");
    const s2 = await lab.addHost("s2", "192.0.2.12");
    const s3 = await lab.addHost("s3", "192.0.2.13");
    const a1 = await lab.addHost("a1", "192.0.2.21");
    const install = (host: TestHost, flags: string) =>
      runScript(host, `triarch service install ${flags} --data-dir "$DIR"`);
    await install(s1, `server --cluster-init --worker --virtual-ip ${virtualIp}`);
    const joining = `--join ${virtualIp} --token ${await s1.triarch("token", "create", "--role", "server")}`;
    await Promise.all([
      install(s2, `server ${joining}`),
      install(s3, `server ${joining}`),
      install(a1, `agent ${joining}`),
    ]);
    const site = new Site({ s1, s2, s3, a1 });
    for (const user of ["alice", "bob"])
      await writeFile(site.file(user), await s1.triarch("kubeconfig", "--user", user, "--group", "system:masters"));
    await Promise.all([site.#deploy(s1), site.#deploy(a1)]);
    return site;
  }

  /** A path outside the data directories. */
  file(name: string): string {
    return join(this.hosts.a1.folder, name);
  }

  /** Through the virtual IP, with a kubeconfig from before every procedure. */
  kubectl(...args: string[]): Promise<string> {
    return this.hosts.a1.kubectl("--kubeconfig", this.file("alice"), ...args);
  }

  /** Revokes an administrator, and kills s3, whose disk is kept as it was then. */
  async loseCredentials(): Promise<void> {
    const { s1, s3 } = this.hosts;
    for (const kubeconfig of [this.file("bob"), s3.kubeconfig])
      await this.kubectl("--kubeconfig", kubeconfig, "get", "secrets");
    await s1.triarch("kubeconfig", "revoke", "bob");
    await s3.crash();
    await cp(s3.dataDir, this.file("s3"), { recursive: true, filter: (path) => path !== join(s3.dataDir, "run") });
  }

  /** A removal takes seconds to reach every server. After that, no comparison waits for a revocation. */
  async removalIsKnown(servers: readonly TestHost[]): Promise<void> {
    for (const server of servers) {
      const read = ["--kubeconfig", this.file("s3/kubeconfig"), "--server", urlOf(server), "get", "secrets"];
      await until(`${server.name} to reject s3`, patienceMs, () =>
        assert.rejects(this.kubectl(...read), /must be logged in/).then(() => true),
      );
    }
  }

  /** Leaves a file in the container itself, which a replacement would not have. */
  async markContainer(node: TestHost): Promise<void> {
    await this.inPod(node, "echo original > /tmp/container");
  }

  /** @param servers all that should vote. @param nodes those that run */
  async compare(t: Test, servers: readonly TestHost[], nodes = [this.hosts.s1, this.hosts.a1]): Promise<void> {
    const [first] = servers;
    assert.ok(first);
    await Promise.all(servers.map((server) => this.compareAccess(t, server)));
    for (const node of nodes) {
      const found = await this.inPod(node, "cat /data/file /tmp/container 2>&1; true");
      t.equal(found, `${this.#content}\noriginal`, `the volume and the container on ${node.name}`);
    }
    const { s3 } = this.hosts;
    await rm(s3.dataDir, { recursive: true });
    await cp(this.file("s3"), s3.dataDir, { recursive: true });
    const refusal = { exitCode: 1, stderr: /s3 was removed from the cluster/ };
    t.match(await s3.try("server", "--join", urlOf(first)), refusal, "the removed server stays out");
    const { members } = await (nodes.includes(this.hosts.s1) ? healthy(first, servers.length) : first.status());
    t.same(members.map(({ name }) => name).sort(), servers.map(({ name }) => name).sort(), "the members");
  }

  /** The Secrets and the revocations, at one server's own address. */
  async compareAccess(t: Test, server: TestHost): Promise<void> {
    const read = ["--server", urlOf(server), "get", "secrets", "-A", "-l", "runbook", "-o", "jsonpath={..password}"];
    t.same(
      (await this.kubectl(...read)).split(" ").map(atob),
      [this.#content, this.#content],
      `the Secrets on ${server.name}`,
    );
    for (const [who, kubeconfig] of Object.entries({ bob: this.file("bob"), s3: this.file("s3/kubeconfig") }))
      await t.rejects(
        this.kubectl("--kubeconfig", kubeconfig, ...read),
        /must be logged in/,
        `${server.name} rejects ${who}`,
      );
  }

  inPod({ name }: TestHost, script: string): Promise<string> {
    return until(
      `the pod on ${name}`,
      patienceMs,
      () => this.kubectl("-n", name, "exec", "db-0", "--", "sh", "-c", script),
      500,
    );
  }

  async #deploy(node: TestHost): Promise<void> {
    const file = this.file(`${node.name}.json`);
    await writeFile(
      file,
      JSON.stringify({ apiVersion: "v1", kind: "List", items: workload(node.name, this.#content) }),
    );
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
