// One check of the cluster for the notifier: the problems of `status`, and which of them planned work explains.
import type { Node } from "@triarch/apimachinery";
import { resourceRefs, type KubeClient } from "@triarch/client";
import { ifExists, readingFrom, type ClusterConnection } from "@triarch/cluster-api";
import { lifecycleProgress } from "@triarch/plans";
import { readClusterObject } from "../cluster/objects.ts";
import { clusterStatus } from "../status/collect.ts";
import { responseTimeoutMs } from "../status/members.ts";
import type { FailureKey } from "../notify/journal.ts";
import { keyOf, type Observation } from "../notify/sightings.ts";

/** More lost machines than this are no planned work. */
const nodeReadsMax = 10;

export async function observeCluster(cluster: ClusterConnection): Promise<Observation> {
  const { available, members, problemDetails: problems } = await clusterStatus(cluster);
  const isComplete = available && !problems.some(({ subject }) => subject === "status" || subject === "quorum");
  if (!available || problems.length === 0) return { problems, isComplete, expected: [] };
  const leader = members.find(({ role }) => role === "leader");
  const client = await readingFrom(cluster, leader?.apiUrl).connect("triarch-notifier", responseTimeoutMs);
  try {
    const expected = await readExpected(client, [...new Set(problems.map(keyOf))]).catch(() => []);
    return { problems, isComplete, expected };
  } finally {
    await client.close();
  }
}

async function readExpected(client: KubeClient, keys: readonly FailureKey[]): Promise<readonly FailureKey[]> {
  const { operations, rollout } = (await readClusterObject(client))?.status ?? {};
  // An upgrade also replaces the add-ons and moves the leader, and its first step is to install a package on each host.
  if (lifecycleProgress(operations).upgrade?.phase === "Progressing") return keys.filter((key) => key !== "quorum");
  // The healing of a dead voter takes a turn too, and is not planned.
  const turns = Object.entries({ ...operations?.progress, settings: rollout })
    .filter(([operation]) => operation !== "healing")
    .map(([, progress]) => progress?.turn);
  const machines = keys.filter((key) => key.startsWith("machine/")).slice(0, nodeReadsMax);
  const expected = machines.map(async (key) => {
    const name = key.slice("machine/".length);
    // `kubectl drain` and kured cordon a node before its reboot.
    const isPlanned =
      turns.includes(name) ||
      (await ifExists(client.get<Node>(resourceRefs.nodes, { name })))?.spec?.unschedulable === true;
    return isPlanned ? [key] : [];
  });
  return (await Promise.all(expected)).flat();
}
