// The claims whose pods wait for data that is missing. The provisioner labels their volumes, so the cost of this read does
// not depend on what tenants create or nodes report.
import {
  acceptEmptyCommand,
  directoryStateOf,
  localPathNode,
  volumeDirectory,
  type PersistentVolume,
} from "@triarch/apimachinery";
import { resourceRefs, type KubeClient } from "@triarch/client";
import type { StatusProblem } from "../cluster/problem.ts";

const volumesListedMax = 50;
const restoreRemedy = "restore a backup of its files (docs/guides/velero.md)";

export async function readVolumeProblems(client: Pick<KubeClient, "list">): Promise<readonly StatusProblem[]> {
  const { missingLabel } = volumeDirectory;
  const selection = { labelSelector: missingLabel, limit: volumesListedMax + 1 };
  const { items } = await client.list<PersistentVolume>(resourceRefs.persistentVolumes, selection);
  const problems = items.slice(0, volumesListedMax).map(volumeProblem);
  if (items.length <= volumesListedMax) return problems;
  const remedy = `\`kubectl get pv -l ${missingLabel}\` lists all`;
  return [...problems, { code: "volumeMissing", message: "more claims lack their data", remedy }];
}

function volumeProblem(volume: PersistentVolume): StatusProblem {
  const { metadata, spec } = volume;
  const [claim, node] = [`${spec?.claimRef?.namespace}/${spec?.claimRef?.name}`, localPathNode(volume)];
  if (metadata?.labels?.[volumeDirectory.missingLabel] === "node") {
    return {
      code: "volumeMissing",
      message: `claim ${claim} has its data on node ${node}, which does not exist`,
      remedy: `bring the node back, ${restoreRemedy}, or give up the data with \`${acceptEmptyCommand(volume, "node")}\``,
    };
  }
  const doubt = directoryStateOf(volume) === undefined ? " (an earlier release created none until a pod used it)" : "";
  return {
    code: "volumeMissing",
    message: `claim ${claim} lacks its directory ${(spec?.local ?? spec?.hostPath)?.path} on ${node}${doubt}`,
    remedy: `bring it back, ${restoreRemedy}, or give up the data with \`${acceptEmptyCommand(volume, "directory")}\``,
  };
}
