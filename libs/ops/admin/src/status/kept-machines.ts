// The machines that a NodePool would remove, and keeps for the claims on their disks.
import type { KubeClient } from "@triarch/client";
import { objectRefs } from "@triarch/cluster-api";
import { releaseRemedy, type NodePool } from "@triarch/plans";
import { ignoreNotFound } from "../cluster/objects.ts";
import type { StatusProblem } from "../cluster/problem.ts";

/** The pools' status has the others. */
const machinesListedMax = 50;

export async function readKeptMachines(client: Pick<KubeClient, "list">): Promise<readonly StatusProblem[]> {
  const pools = (await client.list<NodePool>(objectRefs.nodePools).catch(ignoreNotFound))?.items ?? [];
  const problems = pools.flatMap(({ metadata, status }) =>
    (status?.machines ?? []).flatMap(({ name, phase, keptFor }): StatusProblem[] => {
      if (keptFor === undefined) return [];
      const state = phase === "Ready" ? "which it does not need" : "which is not ready";
      const message = `NodePool ${metadata.name} keeps ${name}, ${state}, because it has the only copy of ${keptFor.join(", ")}`;
      return [{ code: "machineKept", subject: `machine/${name}`, message, remedy: releaseRemedy(keptFor) }];
    }),
  );
  return problems.slice(0, machinesListedMax);
}
