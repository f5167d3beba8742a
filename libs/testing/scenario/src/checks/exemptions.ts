// What promise 12 forbids, and the product may still do. Each exemption covers one host for a stated time, and each use is
// counted. docs/internals/scenarios.md lists them.
import type { Grant, Period } from "../site/host.ts";
import { workloadOf } from "../workload/volume-writers.ts";
import type { Activity } from "../world.ts";
import { filtersToApi, silences } from "./isolation.ts";
import { contains, troublesOf, type HostRecord, type RoundRecord } from "./round-record.ts";

export type ExemptionName = Grant["name"] | "evicted" | "restarted" | "shared";

export interface Use {
  readonly name: ExemptionName;
  readonly host: string;
  /** A writer, or any other pod. */
  readonly subject: string;
}

/** An exemption ends this long after its cause, and after the accidents that overlap that. */
export const exemptSeconds = 60;
/** Of one exemption for one subject on one host in a round: a command may be interrupted, run again, and repeated. */
export const usesMax = 3;
/** A node's pods are evicted 10 s after its last heartbeat, which may be 3 s older than the accident. */
const evictingSilenceMs = 7_000;

type Causes = Partial<Record<ExemptionName, readonly Period[]>>;

/** For a container that has stopped running. */
export function exemptionOfStop(round: RoundRecord, host: HostRecord, activity: Activity): Use | undefined {
  const { pod, state, untilMs } = activity;
  const removed = [...granted(host, "removed"), ...(host.isExcluded ? host.troubles : [])];
  const causes: Record<Activity["state"], Causes> = {
    running: {},
    killed: { removed },
    suspended: { removed, restarted: troublesOf(host, "killed", "stopped") },
    stopped: {
      removed,
      restored: restoresThatForget(host, activity),
      drained: granted(host, "drained"),
      "rolled-out": round.writers.has(workloadOf(pod)) ? granted(host, "rolled-out") : [],
      "runtime-restarted": granted(host, "runtime-restarted"),
      evicted: evictions(round, host, pod),
    },
  };
  return useOf(round, host, pod, causes[state], { fromMs: untilMs, untilMs });
}

/** @param first ran on `host` throughout `overlap`, and so did a rival */
export function exemptionOfRival(
  round: RoundRecord,
  host: HostRecord,
  first: Activity,
  overlap: Period,
): Use | undefined {
  const { owner = "statefulset", access } = round.writers.get(workloadOf(first.pod)) ?? {};
  // A rolling update needs two pods at once. As in Kubernetes, they may share an unattached ReadWriteOnce volume.
  const isUnhealthy = outagesOf(host).some(
    ({ fromMs, untilMs }) => fromMs < overlap.fromMs - round.startMsMax && overlap.fromMs < untilMs,
  );
  const mayShare = owner === "rolling" && access === "ReadWriteOnce" && !isUnhealthy;
  const causes = { shared: mayShare ? [{ fromMs: overlap.fromMs, untilMs: overlap.fromMs }] : [] };
  return useOf(round, host, first.pod, causes, overlap);
}

/** @returns a description of an exemption that was used too often */
export function overuse(uses: readonly Use[]): string | undefined {
  const groups = Map.groupBy(uses, ({ name, host, subject }) => `${subject} on ${host} has used the exemption ${name}`);
  const [description, group] = [...groups].find(([, { length }]) => length > usesMax) ?? [];
  return group && `${description} ${group.length} times`;
}

function useOf(round: RoundRecord, host: HostRecord, pod: string, causes: Causes, excused: Period): Use | undefined {
  const subject = round.writers.has(workloadOf(pod)) ? workloadOf(pod) : pod;
  for (const [name, periods] of Object.entries(causes)) {
    const covers = (cause: Period): boolean =>
      [excused.fromMs, excused.untilMs].every((atMs) => contains(validity(round, cause), atMs));
    if (periods.some(covers)) return { name: name as ExemptionName, host: host.name, subject };
  }
  return undefined;
}

/** A node learns of a deletion only when it and the API work again. */
function validity({ hosts, sampleMs }: RoundRecord, cause: Period): Period {
  const troubles = hosts
    .flatMap((host) => (host.hasLeft ? [] : host.troubles))
    .toSorted((left, right) => left.fromMs - right.fromMs);
  let untilMs = cause.untilMs;
  for (const trouble of troubles) if (trouble.fromMs <= untilMs) untilMs = Math.max(untilMs, trouble.untilMs);
  return { fromMs: cause.fromMs - sampleMs, untilMs: untilMs + 1000 * exemptSeconds };
}

function granted({ grants }: HostRecord, name: Grant["name"]): readonly Grant[] {
  return grants.filter((grant) => grant.name === name);
}

function restoresThatForget(host: HostRecord, { fromMs }: Activity): readonly Period[] {
  return granted(host, "restored").filter(({ restoredToMs = Infinity, untilMs }) =>
    contains({ fromMs: restoredToMs, untilMs }, fromMs),
  );
}

/** A silent node loses its pods. One that is only not ready loses them to its pool, or by their own toleration. */
function evictions(round: RoundRecord, host: HostRecord, pod: string): readonly Period[] {
  const isImpatient = host.isPooled || round.writers.get(workloadOf(pod))?.tolerates === "10s";
  if (isImpatient) return [...outagesOf(host), ...troublesOf(host, "full-disk", "stalled-disk")];
  return silences(host).filter(({ fromMs, untilMs }) => untilMs - fromMs >= evictingSilenceMs);
}

/** Its kubelet cannot confirm to the API that a pod has stopped. */
function outagesOf(host: HostRecord): readonly Period[] {
  const stalls = host.troubles.filter(({ cause }) => cause.kind === "stalled-disk" && cause.path === "/");
  return [
    ...silences(host),
    ...troublesOf(host, "killed", "stopped", "hung-runtime"),
    ...filtersToApi(host),
    ...stalls,
  ];
}
