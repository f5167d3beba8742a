// Decides what one server does with each of its manifest files. Pure.
//
// Each server publishes a report of the files that it holds, and then reads the others' reports.
// I1. A new version of a file takes effect only when every server that holds the file has that version. Until then,
//     the servers with the version in effect keep it applied, and the others wait. So no two servers apply different ones.
// I2. An object becomes obsolete only when a server that held the previous version has the new one. A server that joins
//     with an old copy, or a directory that is suddenly empty, therefore prunes nothing.
// I3. The inventory is stored before anything is applied, so an interruption loses track of no object.
import type { Scan } from "./manifest-directory.ts";
import type { ObjectReference } from "./parse-manifest.ts";

export interface ServerReport {
  readonly server: string;
  /** Digests by path. */
  readonly files: Readonly<Record<string, string>>;
  /** Each begins with the path that it is about. `triarch status` prints them. */
  readonly problems: readonly string[];
}

/** The version of a file that is in effect. It outlives the file. */
export interface Inventory {
  readonly file: string;
  readonly digest: string;
  /** The servers that have held this version. */
  readonly holders: readonly string[];
  readonly objects: readonly ObjectReference[];
  /** Objects of earlier versions that have not been pruned yet. */
  readonly obsolete: readonly ObjectReference[];
  /** The last run of each Job, by `referenceText`. Absent if the file has no Job, or 0.6.0 or earlier wrote this. */
  readonly jobRuns?: Readonly<Record<string, JobRun>>;
}

export interface JobRun {
  /** Of the file. */
  readonly digest: string;
  /** Empty if it is not known. */
  readonly uid: string;
}

export interface FilePlan {
  /** To be stored first. Undefined: this server must not apply its version. */
  readonly inventory: Inventory | undefined;
  /** Set if the servers hold different versions; nothing is pruned then. */
  readonly disagreement: string | undefined;
}

/** Beyond this, the oldest obsolete objects of a file are left in the cluster. */
const obsoleteMax = 2_000;

/** The files to report. A file whose content is unknown keeps its previous entry. */
export function heldFiles(scan: Scan, previous: ServerReport["files"]): ServerReport["files"] {
  const held = new Map<string, string>();
  for (const [path, file] of scan) {
    if (file.kind === "valid") held.set(path, file.digest);
    if (file.kind !== "changing" && file.kind !== "invalid") continue;
    for (const [name, digest] of Object.entries(previous)) {
      if (path === "" || name === path || name.startsWith(`${path}/`)) held.set(name, digest);
    }
  }
  return Object.fromEntries(held);
}

/** @param reports the reports of all members, including this server */
export function planFile(
  own: Pick<Inventory, "file" | "digest" | "objects">,
  reports: readonly ServerReport[],
  stored: Inventory | undefined,
): FilePlan {
  const { file, digest } = own;
  const versions = Map.groupBy(
    reports.filter(({ files }) => Object.hasOwn(files, file)),
    ({ files }) => files[file] ?? "",
  );
  const holders = (versions.get(digest) ?? []).map(({ server }) => server);
  const disagreement = versions.size > 1 ? disagreementText(versions, stored?.digest) : undefined;
  if (stored?.digest === digest) {
    const inventory = { ...stored, holders: [...new Set([...stored.holders, ...holders])] };
    if (stored.jobRuns !== undefined) return { inventory, disagreement };
    // 0.6.0 kept no record, but it has created the Jobs unless it reported a problem.
    const hasRun = !reports.some(({ problems }) => problems.some((problem) => problem.startsWith(`${file}: `)));
    const runs = jobRunsOf(stored.objects, () => (hasRun ? { digest, uid: "" } : undefined));
    return { inventory: { ...inventory, ...runs }, disagreement };
  }
  if (disagreement !== undefined) return { inventory: undefined, disagreement }; // I1
  const isContinued = stored?.holders.some((server) => holders.includes(server)) === true; // I2
  const objects = own.objects.map(({ apiVersion, kind, namespace, name, digest }) => ({
    apiVersion,
    kind,
    namespace,
    name,
    digest,
  }));
  const kept = new Set(objects.map(referenceText));
  const before = isContinued ? [...stored.obsolete, ...stored.objects] : [];
  const obsolete = before.filter((object) => !kept.has(referenceText(object))).slice(-obsoleteMax);
  const runs = jobRunsOf(objects, (job) => stored && runOf(stored, job));
  return { inventory: { file, digest, holders, objects, obsolete, ...runs }, disagreement };
}

export function isJob({ apiVersion, kind }: ObjectReference): boolean {
  return kind === "Job" && groupOf(apiVersion) === "batch";
}

export function runOf({ jobRuns }: Inventory, job: ObjectReference): JobRun | undefined {
  return jobRuns?.[referenceText(job)];
}

export function withRun(inventory: Inventory, job: ObjectReference, run: JobRun): Inventory {
  return { ...inventory, jobRuns: { ...inventory.jobRuns, [referenceText(job)]: run } };
}

function jobRunsOf(
  objects: readonly ObjectReference[],
  lastRun: (job: ObjectReference) => JobRun | undefined,
): Pick<Inventory, "jobRuns"> {
  const jobs = objects.filter(isJob);
  const entries = jobs.flatMap((job) => [lastRun(job) ?? []].flat().map((run) => [referenceText(job), run] as const));
  return jobs.length === 0 ? {} : { jobRuns: Object.fromEntries(entries) };
}

/** `ConfigMap kube-system/settings`, or `Deployment.apps web`. */
export function referenceText({ apiVersion, kind, namespace, name }: ObjectReference): string {
  const group = groupOf(apiVersion);
  return `${kind}${group === "" ? "" : `.${group}`} ${namespace === "" ? "" : `${namespace}/`}${name}`;
}

export function groupOf(apiVersion: string): string {
  return apiVersion.includes("/") ? apiVersion.slice(0, apiVersion.indexOf("/")) : "";
}

/** Lower phases are applied first. Webhooks come last, because their backends cannot run before the rest exists. */
export function phaseOf({ kind }: ObjectReference): number {
  if (kind === "Namespace" || kind === "CustomResourceDefinition") return 0;
  return kind.endsWith("WebhookConfiguration") || kind === "APIService" ? 2 : 1;
}

const dataKinds: ReadonlySet<string> = new Set([
  "Namespace",
  "CustomResourceDefinition",
  "PersistentVolumeClaim",
  "PersistentVolume",
]);
export const pruneAnnotation = "triarch.dev/prune";

/** Deleting one of `dataKinds` destroys data that no file holds, so it needs the annotation. */
export function mayPrune(kind: string, annotation: string): boolean {
  return dataKinds.has(kind) ? annotation === "true" : annotation !== "false";
}

function disagreementText(
  versions: ReadonlyMap<string, readonly ServerReport[]>,
  inEffect: string | undefined,
): string {
  const groups = [...versions].map(([digest, reports]) => {
    const servers = reports.map(({ server }) => server).join(", ");
    return `${digest.slice(0, 8)} on ${servers}${digest === inEffect ? " (in effect)" : ""}`;
  });
  return `differs between servers: ${groups.join("; ")}. No new version is applied until the copies are equal`;
}
