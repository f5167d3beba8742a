import t from "tap";
import { microTimeText } from "@triarch/apimachinery";
import type { KubeClient, ResourceRef } from "@triarch/client";
import { holderAnnotation, holderLease, type HolderRecord } from "@triarch/failover";
import { systemPlatform } from "@triarch/platform";
import { problemLine } from "../src/cluster/problem.ts";
import { releaseMachine } from "../src/lifecycle/confirm-off.ts";
import type { NodeStatus } from "../src/status/api-status.ts";
import { awaitedMachineProblems, readAwaitedMachines } from "../src/status/awaited-machines.ts";
import { failoverProblems } from "../src/status/failover-problems.ts";

const pods = [{ uid: "1", namespace: "shop", name: "db-0", claims: [], isFenced: false }];

/** The Node "live" has just renewed its Lease, and the Node "silent" has not. */
function clusterWith(...records: HolderRecord[]) {
  const deleted: string[] = [];
  const ages = Object.entries({ live: 0, silent: 60_000 });
  const nodes = ages.map(([name]) => ({ metadata: { name, annotations: { [holderAnnotation]: name } } }));
  const heartbeats = ages.map(([name, ageMs]) => ({
    metadata: { name },
    spec: { renewTime: microTimeText(Date.now() - ageMs), leaseDurationSeconds: 40 },
  }));
  const list = async ({ resource }: ResourceRef, { namespace = "" } = {}) => ({
    items:
      resource === "nodes"
        ? nodes
        : namespace === "kube-system"
          ? records.map((record) => holderLease(record))
          : heartbeats,
  });
  const client = { list, delete: async (_ref: unknown, { name }: { name: string }) => void deleted.push(name) };
  return { client: client as unknown as KubeClient, deleted };
}

async function linesFor(record: HolderRecord, servers: readonly string[] = []): Promise<string> {
  const holders = await readAwaitedMachines(systemPlatform, clusterWith(record).client);
  return awaitedMachineProblems(holders, new Set(servers)).map(problemLine).join("\n");
}

t.test("status names what is awaited, with the command", async (t) => {
  const unknown = { mayBeLost: false, hasPastTaint: false };
  t.equal(await linesFor({ id: "live", node: "live", pods }), "");
  t.match(
    await linesFor({ id: "1", node: "gone", pods }),
    /^gone was removed, but shop\/db-0 may still run there.*`triarch host confirm-off gone`$/,
  );
  t.match(await linesFor({ id: "earlier", node: "live", pods }), /confirm-off live/);
  t.match(
    await linesFor({ id: "silent", node: "silent", pods: [], unknown }),
    /has not reported.*confirm-off silent`$/,
  );
  t.match(await linesFor({ id: "live", node: "live", pods: [], unknown }), /has not reported.*; wait until/);
  const lost = { id: "silent", node: "silent", pods: [], unknown: { ...unknown, mayBeLost: true } };
  t.match(await linesFor(lost), /`kubectl delete node silent` if it is gone for good$/);
  t.match(await linesFor(lost, ["silent"]), /`triarch member remove silent` if it is gone for good$/);
});

t.test("confirm-off releases no machine that responds", async (t) => {
  const own = (node: string) => ({ id: node, node, pods });
  const { client, deleted } = clusterWith(own("live"), own("silent"));
  await t.rejects(releaseMachine(systemPlatform, client, "live"), /live is not off/);
  t.equal(await releaseMachine(systemPlatform, client, "mistyped"), undefined);
  t.strictSame(await releaseMachine(systemPlatform, client, "silent"), ["shop/db-0"]);
  t.strictSame(deleted, ["triarch-holder-silent"]);

  const replaced = clusterWith(own("live"), { id: "earlier", node: "live", pods });
  await releaseMachine(systemPlatform, replaced.client, "live");
  t.strictSame(replaced.deleted, ["triarch-holder-earlier"]);
});

t.test("the taint is advised only where it moves a pod, and reported when it is forgotten", async (t) => {
  const lines = (node: Partial<NodeStatus>) =>
    failoverProblems([{ name: "n", ready: false, ...node } as NodeStatus])
      .map(problemLine)
      .join();
  const lost = (isBlocked: boolean) => lines({ failover: { stage: "NoProof", message: "a/b waits", isBlocked } });
  t.notMatch(lost(false), /taint/);
  t.match(lost(true), /kubectl taint node n/);
  t.equal(lines({ isOutOfService: true }), "");
  t.match(
    lines({ isOutOfService: true, ready: true }),
    /keeps pods off it; run `kubectl taint node n \S+out-of-service-`/,
  );
});
