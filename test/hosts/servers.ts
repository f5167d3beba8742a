// Steps that the tests of several servers share.
import assert from "node:assert/strict";
import { until } from "../support/until.ts";
import { patienceMs, type TestHost } from "./test-host.ts";

/** Each `status` makes more than a dozen TLS handshakes, with servers that are busy starting. */
export const statusPollMs = 1_000;

/** The first host creates the cluster, and the others join it together. */
export async function formCluster(
  [first, ...others]: readonly TestHost[],
  flagsOf: (host: TestHost) => readonly string[],
  ...clusterFlags: string[]
): Promise<void> {
  assert.ok(first);
  await first.start("server", "--cluster-init", ...flagsOf(first), ...clusterFlags);
  const token = await first.triarch("token", "create", "--role", "server");
  const joining = ["server", "--join", first.address, "--token", token];
  await Promise.all(others.map((host) => host.start(...joining, ...flagsOf(host))));
}

/** Waits until `status` shows that many voters and no problem. */
export function healthy(server: Pick<TestHost, "status">, voters: number) {
  return until(
    `${voters} healthy voters`,
    patienceMs,
    async () => {
      const status = await server.status();
      assert.deepEqual(status.problems, []);
      assert.equal(status.members.filter(({ role }) => role === "leader" || role === "follower").length, voters);
      return status;
    },
    statusPollMs,
  );
}

/** The ConfigMaps that the test has created in the default namespace. */
export async function configMaps(server: Pick<TestHost, "kubectl">): Promise<string[]> {
  const names = await server.kubectl("get", "configmaps", "-o", "jsonpath={.items[*].metadata.name}");
  return names.split(" ").filter((name) => name !== "kube-root-ca.crt");
}

export async function runPod(server: TestHost, name: string): Promise<void> {
  await until(`the creation of pod ${name}`, patienceMs, () => server.kubectl("run", name, "--image=x"));
  await until(`pod ${name}`, patienceMs, () =>
    server.kubectl("wait", "--for=condition=Ready", `pod/${name}`, "--timeout=10s"),
  );
}
