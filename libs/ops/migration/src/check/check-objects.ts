// Says for each workload and add-on what a move makes of it. Any other object gets a finding only if there is something
// to say about it.
import { type JsonObject, kubernetesVersion, type Node, typed } from "@triarch/apimachinery";
import type { Settings } from "@triarch/plans";
import type { SourceObject } from "../source-object.ts";
import { addOnRemarks, removalRemarks } from "./add-on-findings.ts";
import { apiRemarks, newPodRemarks } from "./api-findings.ts";
import { type Finding, needsChange, type Remark } from "./findings.ts";
import { type Inventory, typeOf } from "./inventory.ts";
import { networkRemarks, serviceRemarks } from "./network-findings.ts";
import { placementOf, podRemarks, type PodSurroundings } from "./pod-findings.ts";
import { scheduleRemarks } from "./schedule-findings.ts";
import { podVolumeRemarks, storageRemarks } from "./volume-findings.ts";
import { isWorkload, podOf } from "./workloads.ts";

export interface CheckOptions {
  /** The translated configuration. */
  readonly settings: Settings;
  /** The TCP ports that triarch's hosts keep for themselves with those settings. */
  readonly controlPlanePorts: readonly number[];
}

export function checkObjects(inventory: Inventory, options: CheckOptions): Finding[] {
  const surroundings = { ...options, inventory, placement: placementOf(inventory) };
  const findings = inventory.sources.flatMap((source) => {
    const object = inventory.after(source);
    const remarks =
      object === undefined ? removalRemarks(source, inventory) : keptRemarks(source, object, surroundings);
    return remarks.map((remark) => ({ ...remark, subject: inventory.subjectOf(source) }));
  });
  return [...findings, ...versionFindings(inventory)];
}

/** @param object as the restore leaves it */
function keptRemarks(source: SourceObject, object: JsonObject, surroundings: PodSurroundings): Remark[] {
  const { inventory, settings, controlPlanePorts } = surroundings;
  const pod = podOf(source, object);
  return [
    ...(isWorkload(source) ? [{ verdict: "unchanged" } as const] : []),
    ...apiRemarks(source, object),
    ...addOnRemarks(source),
    ...(typeOf(source) === "CronJob.batch" ? scheduleRemarks(source) : []),
    ...storageRemarks(source, inventory),
    ...networkRemarks(source, settings),
    ...(typeOf(source) === "Service" ? serviceRemarks(source, inventory, { settings, controlPlanePorts }) : []),
    ...(pod === undefined || typeOf(source) === "Pod" ? [] : newPodRemarks(pod)),
    ...(pod === undefined ? [] : [...podRemarks(pod, surroundings), ...podVolumeRemarks(pod, inventory)]),
  ];
}

/** In a snapshot, the newest kubelet stands for the API server. */
function versionFindings(inventory: Inventory): Finding[] {
  const { version } = inventory;
  const kubelets = inventory.all("Node").map(({ object }) => typed<Node>(object).status?.nodeInfo?.kubeletVersion);
  const minor = Math.max(0, ...(version === undefined ? kubelets : [version]).map(minorOf));
  const own = Number(kubernetesVersion.minor);
  if (minor <= own) return [];
  const reason =
    `it runs Kubernetes 1.${minor}, and triarch implements 1.${own}, so the newer kinds and fields are lost; ` +
    `use a release of triarch that implements 1.${minor}`;
  return [{ ...needsChange(reason), subject: { kind: "Cluster", namespace: "", name: "kubernetes" } }];
}

function minorOf(version = ""): number {
  return Number(/^v?1\.(\d+)/.exec(version)?.[1] ?? 0);
}
