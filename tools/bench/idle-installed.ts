// The install guide's cluster, in network namespaces: three servers that run pods on Docker, with a virtual IP, node
// failover, the guide's workload, and encrypted continuous backups to an S3 server.
import { mkdtempDisposable, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { clusterPaths } from "@triarch/host-files";
import { LightLab } from "@triarch/lab";
import { localImage, runCommand } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import { SupervisorClient } from "@triarch/supervisor";
import { addHost } from "../../test/hosts/light-host.ts";
import { formCluster, healthy } from "../../test/hosts/servers.ts";
import { patienceMs, type TestHost } from "../../test/hosts/test-host.ts";
import { until } from "../../test/support/until.ts";
import { triarchProgram } from "../test/test-clusters.ts";
import { thisCheckout } from "./servers.ts";

/** @returns the ids of triarch's processes on all servers, by name */
export async function startInstalledServers(
  resources: AsyncDisposableStack,
  checkout = thisCheckout,
): Promise<ReadonlyMap<string, readonly number[]>> {
  const lab = resources.use(await LightLab.create());
  const bucketFlags = await startBucket(resources, lab);
  const add = (i: number): Promise<TestHost> => addHost(lab, `s${i}`, `192.0.2.1${i}`, triarchProgram(checkout));
  const servers = [await add(1), await add(2), await add(3)] as const;
  const [s1] = servers;
  const hostFlags = ["--worker", "--allow-faults", "--resolv-conf=/dev/null"];
  await formCluster(servers, () => hostFlags, "--virtual-ip=192.0.2.10", "--node-failover=10s");
  const command = ["httpd", "-f", "-p", "8080"];
  await s1.kubectl("create", "deployment", "hello", `--image=${localImage}`, "--replicas=2", "--", ...command);
  await s1.kubectl("expose", "deployment", "hello", "--port=80", "--target-port=8080");
  await s1.kubectl("rollout", "status", "deployment", "hello");
  await s1.triarch("recovery-key", "export", "recovery.key");
  await s1.triarch("snapshot", "schedule", "--continuous", "--key-file=recovery.key", ...bucketFlags);
  await healthy(s1, servers.length);
  const live = servers.map(({ dataDir }) => new SupervisorClient(clusterPaths(dataDir), { platform }).liveProcesses());
  const byName = Map.groupBy((await Promise.all(live)).flat(), ({ name }) => name);
  return new Map([...byName].map(([name, processes]) => [name, processes.map(({ pid }) => pid)]));
}

/** @returns the flags that name it */
async function startBucket(resources: AsyncDisposableStack, lab: LightLab): Promise<readonly string[]> {
  // Loading this installs SeaweedFS, which the other benchmarks do not need.
  const { credentials, credentialsText, startSeaweed, withoutSeaweed } = await import("../../test/recovery/seaweed.ts");
  if (withoutSeaweed !== false) throw new Error(`the S3 server ${withoutSeaweed}`);
  const { path } = resources.use(await mkdtempDisposable(join(tmpdir(), "triarch-bench-")));
  const { endpoint } = resources.use(await startSeaweed(join(path, "bucket"), "192.0.2.1", lab.router.enter));
  const user = `${credentials.accessKeyId}:${credentials.secretAccessKey}`;
  const signed = ["--aws-sigv4", "aws:amz:us-east-1:s3", "-u", user, "-H", "x-amz-content-sha256: UNSIGNED-PAYLOAD"];
  const create = [...lab.router.enter, "curl", "-fsS", ...signed, "-X", "PUT", `${endpoint}/backups`];
  await until("the bucket", patienceMs, () => runCommand("env", create, { platform }), 1_000);
  await writeFile(join(path, "s3"), credentialsText, { mode: 0o600 });
  return ["--s3-url=s3://backups/prod", `--s3-endpoint=${endpoint}`, `--s3-credentials-file=${join(path, "s3")}`];
}
