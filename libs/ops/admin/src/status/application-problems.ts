// Reads the problems of what runs on the cluster: add-ons, workloads and the certificates of Ingresses.
import type { Node } from "@triarch/apimachinery";
import type { KubeClient } from "@triarch/client";
import { isAdmitted, type LifecycleProgress } from "@triarch/plans";
import type { Platform } from "@triarch/platform";
import { nameOf } from "@triarch/reconcile";
import type { StatusProblem } from "../cluster/problem.ts";
import type { ClaimFacts } from "../volumes/claim-facts.ts";
import { readAddonProblems, readyNodesOf } from "./addon-problems.ts";
import { certificateLimits, readCertificateProblems } from "./certificate-problems.ts";
import type { PartialReads } from "./partial-reads.ts";
import { isObstructed, type MachineState, type Obstacles } from "./workload-causes.ts";
import { readWorkloadProblems } from "./workload-problems.ts";

/** What the rest of the status has found. A part is undefined if it could not be read. */
export interface Scene {
  readonly nodes: readonly Node[];
  readonly readiness:
    readonly { readonly name: string; readonly ready: boolean; readonly pressures?: readonly string[] }[] | undefined;
  readonly lifecycle: Pick<LifecycleProgress, "maintenance">;
  readonly claims: readonly ClaimFacts[] | undefined;
}

/** @param scene as the caller is reading it */
export async function readApplicationProblems(
  platform: Platform,
  client: Pick<KubeClient, "list" | "get">,
  { reads, scene }: { readonly reads: PartialReads; readonly scene: Promise<Scene> },
): Promise<readonly StatusProblem[]> {
  const nowMs = platform.clock.nowMs();
  const readyNodes = scene.then((found) => {
    const machines = machinesOf(found);
    const working = (found.readiness ?? []).filter(
      ({ name }) => !["notReady", "maintenance"].includes(machines.get(name) ?? ""),
    );
    return readyNodesOf(found.nodes, new Set(working.map(({ name }) => name)));
  });
  const [{ readiness, claims }, addons = [], workloads, certificates] = await Promise.all([
    scene,
    reads.ifPossible("the add-ons", readAddonProblems(client, readyNodes, nowMs)),
    reads.ifPossible(
      "the workloads",
      scene.then((found) => readWorkloadProblems(client, obstaclesOf(found, nowMs))),
    ),
    reads.ifPossible("the certificates of Ingresses", readCertificateProblems(platform, client)),
  ]);
  const unknown = [
    readiness === undefined && "the add-ons",
    (readiness === undefined || claims === undefined) && "the workloads",
    workloads?.isComplete === false && "further workloads that may be down",
    certificates?.isComplete === false &&
      `the certificates of Ingresses beyond the first ${certificateLimits.secretsMax}`,
  ];
  for (const what of unknown) if (what !== false && !reads.unknown.includes(what)) reads.unknown.push(what);
  return [...addons, ...(workloads?.problems ?? []), ...(certificates?.problems ?? [])];
}

function obstaclesOf(scene: Scene, nowMs: number): Obstacles {
  const machines = machinesOf(scene);
  const local = (scene.claims ?? []).filter((facts) => facts.kind !== "foreign");
  const obstructed = local.filter((facts) => isObstructed(facts, machines));
  return { machines, claims: new Map(obstructed.map((facts) => [facts.claim, facts])), nowMs };
}

function machinesOf({ nodes, readiness = [], lifecycle }: Scene): Obstacles["machines"] {
  const inMaintenance = new Set((lifecycle.maintenance?.hosts ?? []).filter(isAdmitted).map(({ name }) => name));
  const cordoned = new Set(nodes.filter(({ spec }) => spec?.unschedulable === true).map(nameOf));
  const states = readiness.flatMap(({ name, ready, pressures = [] }): [string, MachineState][] => {
    if (!ready) return [[name, "notReady"]];
    if (inMaintenance.has(name)) return [[name, "maintenance"]];
    if (pressures.includes("DiskPressure")) return [[name, "diskFull"]];
    return cordoned.has(name) ? [[name, "cordoned"]] : [];
  });
  return new Map(states.toSorted(([left], [right]) => left.localeCompare(right)));
}
