// Checks a pod or claim against a LimitRange's minimum, maximum and limit-to-request ratio.
import { aggregateContainerResources } from "@triarch/api";
import {
  type LimitRangeItem,
  parseQuantity,
  type PersistentVolumeClaim,
  type Pod,
  type PodSpec,
  type Quantity,
  quantityText,
} from "@triarch/apimachinery";

type Amounts = ReadonlyMap<string, Quantity>;

interface Requirements {
  readonly requests: Amounts;
  /** Undefined for a claim, whose requests are checked in place of limits. */
  readonly limits: Amounts | undefined;
}

/** Returns one message per violated limit, in Kubernetes' wording. */
export function podViolations(pod: Pod, limits: readonly LimitRangeItem[]): readonly string[] {
  const spec: Partial<PodSpec> = pod.spec ?? {};
  const { containers = [], initContainers = [] } = spec;
  const each = [...containers, ...initContainers].map(({ resources }) => ({
    requests: amounts(resources?.requests),
    limits: amounts(resources?.limits),
  }));
  return limits.flatMap((limit) => {
    if (limit.type === "Container") return each.flatMap((requirements) => violations(limit, requirements));
    return limit.type === "Pod" ? violations(limit, podRequirements(spec)) : [];
  });
}

export function claimViolations({ spec }: PersistentVolumeClaim, limits: readonly LimitRangeItem[]): readonly string[] {
  const requirements = { requests: amounts(spec?.resources?.requests), limits: undefined };
  return limits
    .filter(({ type }) => type === "PersistentVolumeClaim")
    .flatMap((limit) => violations(limit, requirements));
}

/** Pod-level resources take precedence over the sum of the containers' resources. */
function podRequirements(spec: Partial<PodSpec>): Requirements {
  const of = (part: "requests" | "limits"): Amounts => {
    const own = [...amounts(spec.resources?.[part])].filter(([name]) => name === "cpu" || name === "memory");
    return new Map([...aggregateContainerResources(spec, part), ...own]);
  };
  return { requests: of("requests"), limits: of("limits") };
}

function violations(
  { type, min, max, maxLimitRequestRatio }: LimitRangeItem,
  requirements: Requirements,
): readonly string[] {
  const texts = [
    ...[...amounts(min)].map(([name, least]) => belowMin(`${name} usage per ${type}`, name, least, requirements)),
    ...[...amounts(max)].map(([name, most]) => aboveMax(`${name} usage per ${type}`, name, most, requirements)),
    ...[...amounts(maxLimitRequestRatio)].map(([name, most]) => {
      const why = tooFarApart(requirements.requests.get(name), requirements.limits?.get(name), most);
      return why === undefined
        ? undefined
        : `${name} max limit to request ratio per ${type} is ${quantityText(most)}, but ${why}`;
    }),
  ];
  return texts.filter((text) => text !== undefined);
}

function belowMin(what: string, name: string, least: Quantity, { requests, limits }: Requirements): string | undefined {
  const [request, limit] = [requests.get(name), limits?.get(name)];
  const rule = `minimum ${what} is ${quantityText(least)}`;
  if (request === undefined) return `${rule}.  No request is specified`;
  if (request.nanos < least.nanos) return `${rule}, but request is ${quantityText(request)}`;
  if (limit !== undefined && limit.nanos < least.nanos) return `${rule}, but limit is ${quantityText(limit)}`;
  return undefined;
}

function aboveMax(what: string, name: string, most: Quantity, { requests, limits }: Requirements): string | undefined {
  const [request, limit] = [requests.get(name), limits?.get(name)];
  const rule = `maximum ${what} is ${quantityText(most)}`;
  if (limits === undefined && request === undefined) return `${rule}.  No request is specified`;
  if (limits !== undefined && limit === undefined) return `${rule}.  No limit is specified`;
  if (limit !== undefined && limit.nanos > most.nanos) return `${rule}, but limit is ${quantityText(limit)}`;
  if (request !== undefined && request.nanos > most.nanos) return `${rule}, but request is ${quantityText(request)}`;
  return undefined;
}

function tooFarApart(request: Quantity | undefined, limit: Quantity | undefined, most: Quantity): string | undefined {
  if (request === undefined || request.nanos === 0n) return "no request is specified or request is 0";
  if (limit === undefined || limit.nanos === 0n) return "no limit is specified or limit is 0";
  const ratio = Number(limit.nanos) / Number(request.nanos);
  return ratio > Number(most.nanos) / 1e9 ? `provided ratio is ${ratio.toFixed(6)}` : undefined;
}

function amounts(list: Readonly<Record<string, string>> | undefined): Amounts {
  return new Map(Object.entries(list ?? {}).map(([name, value]) => [name, parseQuantity(value)]));
}
