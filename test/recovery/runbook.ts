// Local clusters for the tests of recovery. procedures.ts executes the runbook on servers.
import type { Test } from "tap";
import { TestCluster } from "../support/cluster.ts";

/** Runs a command between `down` and `up`, as the runbook's last section says. @returns its standard output */
export async function whileDown(cluster: TestCluster, args: readonly string[]): Promise<string> {
  await cluster.mustTriarch(["down"]);
  const output = await cluster.mustTriarch(args);
  await cluster.mustTriarch(["up", "--detach", "--no-example"]);
  return output;
}

/** A stopped cluster without workers that is removed after the test. */
export async function scratchCluster(t: Test, basePort: number, servers = 1): Promise<TestCluster> {
  const cluster = await TestCluster.create({ runtime: "hollow", basePort, masters: servers, workers: 0 });
  t.teardown(() => cluster.destroy());
  return cluster;
}

/** Runs kubectl with the space-separated arguments. */
export function kubectl(cluster: TestCluster, command: string): Promise<string> {
  return cluster.mustKubectl(command.split(" "));
}

/** Creates, updates and deletes a NodePort Service. @returns the cluster IP that it had */
export async function exerciseWrites(cluster: TestCluster): Promise<string> {
  const address = await kubectl(cluster, "create service nodeport probe --tcp 80 -o jsonpath={.spec.clusterIP}");
  await kubectl(cluster, "label service probe updated=true");
  await kubectl(cluster, "delete service probe");
  return address;
}

/** The names of the ConfigMaps that the test has created in the default namespace. */
export async function configMaps(cluster: TestCluster): Promise<string[]> {
  const names = await kubectl(cluster, "get configmaps -o jsonpath={.items[*].metadata.name}");
  return names.split(" ").filter((name) => name !== "kube-root-ca.crt");
}
