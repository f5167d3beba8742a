// Reads the claims for `status`, and names those whose pods wait for data that is missing. The provisioner labels their
// volumes, so they are found however many others tenants create.
import {
  acceptEmptyCommand,
  directoryStateOf,
  keepsStandbys,
  localPathNode,
  restoreFilesCommand,
  volumeDirectory,
  type Node,
  type PersistentVolume,
} from "@triarch/apimachinery";
import { resourceRefs, type KubeClient } from "@triarch/client";
import { setAsideFilesOf } from "@triarch/plans";
import { claimSubject, type StatusProblem } from "../cluster/problem.ts";
import { claimFactsOf } from "../volumes/claim-facts.ts";
import { restoreText, type ClaimListing } from "./volume-coverage.ts";

const volumesListedMax = 50;
/** `status` must stay quick. It says so if there are more. */
const volumesReadMax = 2_000;

/** @param nodes as the caller is reading them */
export async function readVolumes(
  client: Pick<KubeClient, "list">,
  nodes: Promise<readonly Node[]>,
): Promise<{ readonly listing: ClaimListing; readonly problems: readonly StatusProblem[] }> {
  const { missingLabel } = volumeDirectory;
  const [all, { items: missing }, known] = await Promise.all([
    client.list<PersistentVolume>(resourceRefs.persistentVolumes, { limit: volumesReadMax }),
    client.list<PersistentVolume>(resourceRefs.persistentVolumes, {
      labelSelector: missingLabel,
      limit: volumesListedMax + 1,
    }),
    nodes,
  ]);
  const problems = missing.slice(0, volumesListedMax).map((volume) => volumeProblem(volume, known));
  if (missing.length > volumesListedMax) {
    const remedy = `\`kubectl get pv -l ${missingLabel}\` lists all`;
    problems.push({ code: "volumeMissing", subject: "volumes", message: "more claims lack their data", remedy });
  }
  const listing = {
    claims: claimFactsOf(all.items, known),
    isComplete: !all.metadata.continue,
    setAside: setAsideFilesOf(known, all.items),
    standbyNodeCount: known.filter(keepsStandbys).length,
  };
  return { listing, problems };
}

function volumeProblem(volume: PersistentVolume, nodes: readonly Node[]): StatusProblem {
  const { metadata, spec } = volume;
  const [claim, node] = [`${spec?.claimRef?.namespace}/${spec?.claimRef?.name}`, localPathNode(volume)];
  const part = metadata?.labels?.[volumeDirectory.missingLabel] === "node" ? "node" : "directory";
  const subject = part === "node" ? (`machine/${node}` as const) : claimSubject(claim);
  const doubt = directoryStateOf(volume) === undefined ? " (an earlier release created none until a pod used it)" : "";
  const message =
    part === "node"
      ? `claim ${claim} has its data on node ${node}, which does not exist`
      : `claim ${claim} lacks its directory ${(spec?.local ?? spec?.hostPath)?.path} on ${node}${doubt}`;
  const facts = claimFactsOf([volume], nodes).find((found) => found.kind !== "foreign");
  // A request that no node can serve must not hide the other ways out.
  const isServed = facts?.nodeState === "ready" || facts?.nodeState === "down";
  if (isServed && facts.restore !== undefined && facts.restore.state !== "unusable") {
    const remedy = `its pods start when the files are whole; \`triarch volume list ${claim}\` shows the progress`;
    return {
      code: "volumeMissing",
      subject,
      message: `${message}, and is being restored: ${restoreText(facts)}`,
      remedy,
    };
  }
  const failure =
    facts?.lastRestore?.state === "failed" ? `; its last restore failed: ${facts.lastRestore.message}` : "";
  const bringBack = part === "node" ? "bring the node back" : "bring it back";
  const recover =
    facts?.saved === undefined
      ? `${bringBack}, restore a copy that \`triarch volume list ${claim}\` shows or one of your own`
      : `restore its copy of ${new Date(facts.saved.currentAtMs).toISOString()} with \`${restoreFilesCommand(volume)}\`, ${bringBack}`;
  const promote =
    facts?.promotable === undefined
      ? ""
      : `start it from its standby of ${new Date(facts.promotable.atMs).toISOString()} with \`triarch volume promote ${claim}\`, `;
  return {
    code: "volumeMissing",
    subject,
    message: message + failure,
    remedy: `${promote}${recover}, or give up the data with \`${acceptEmptyCommand(volume, part)}\``,
  };
}
