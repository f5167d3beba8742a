// The addresses of a LoadBalancer Service: one from the pool for each of its IP families.
import {
  formatIp,
  ipFamily,
  parseIpRange,
  type AddressSpan,
  type Condition,
  type Service,
  type ServiceStatus,
} from "@triarch/apimachinery";
import { stableJson } from "./objects.ts";

/** Marks a status as ours. kube-proxy announces the addresses while it is True. */
const loadBalancerCondition = "triarch.dev/LoadBalancerAddress";
/** The message of a True condition lists the addresses after this. */
const assignedPrefix = "assigned ";

export interface LoadBalancerInput {
  readonly pool: readonly AddressSpan[];
  /** Whether a node or another Service has the address. */
  readonly isTaken: (ip: string) => boolean;
  /** Addresses of an earlier write whose outcome is unknown. */
  readonly reserved: readonly string[];
  readonly now: string;
}

export interface LoadBalancerPlan {
  /** Undefined if the status is up to date. */
  readonly status: ServiceStatus | undefined;
  readonly ips: readonly string[];
  /** Why the Service has no address. */
  readonly problem?: string | undefined;
}

/** The addresses in a Service's status. */
export function ingressIps(service: Service): string[] {
  return (service.status?.loadBalancer?.ingress ?? []).flatMap(({ ip }) => ip ?? []);
}

/** Leaves alone a Service that has a `loadBalancerClass`, or whose status another implementation has filled. */
export function planLoadBalancer(service: Service, input: LoadBalancerInput): LoadBalancerPlan {
  const { conditions = [], loadBalancer = {} } = service.status ?? {};
  const previous = conditions.find(({ type }) => type === loadBalancerCondition);
  const others = conditions.filter((condition) => condition !== previous);
  const isForeign = (loadBalancer.ingress ?? []).some(({ ip = "" }) => !isOwnAddress(ip, previous, input.pool));
  const isOurs = service.spec?.type === "LoadBalancer" && service.spec.loadBalancerClass === undefined;
  if (!isOurs || isForeign || input.pool.length === 0) {
    return { ips: [], status: previous && { conditions: others, loadBalancer: isForeign ? loadBalancer : {} } };
  }
  const { ips, problem } = chooseAddresses(service, input);
  const state = problem === undefined ? "True" : "False";
  const condition = {
    type: loadBalancerCondition,
    status: state,
    reason: problem === undefined ? "Assigned" : "AllocationFailed",
    message: problem ?? `${assignedPrefix}${ips.join(", ")}`,
    lastTransitionTime: previous?.status === state ? previous.lastTransitionTime : input.now,
  };
  const unchanged = stableJson([previous ?? null, ingressIps(service)]) === stableJson([condition, ips]);
  const ingress = ips.map((ip) => ({ ip, ipMode: "VIP" }));
  return {
    ips,
    problem,
    status: unchanged ? undefined : { conditions: [...others, condition], loadBalancer: { ingress } },
  };
}

/** Another implementation replaces our address and leaves our condition. One that we assigned may have left the pool. */
function isOwnAddress(ip: string, condition: Condition | undefined, pool: readonly AddressSpan[]): boolean {
  if (condition?.status !== "True") return false;
  const assigned = (condition.message ?? "").slice(assignedPrefix.length).split(", ");
  return addressIn(pool, ip) !== undefined || assigned.includes(ip);
}

/** The address in canonical form, if one of the spans has it. */
function addressIn(spans: readonly AddressSpan[], text: string): string | undefined {
  const address = text.includes("/") ? undefined : parseIpRange(text);
  if (address === undefined) return undefined;
  const inSpans = spans.some(
    ({ family, first, last }) => family === address.family && first <= address.first && address.first <= last,
  );
  return inSpans ? formatIp(address.family, address.first) : undefined;
}

function chooseAddresses(
  service: Service,
  { pool, isTaken, reserved }: LoadBalancerInput,
): Omit<LoadBalancerPlan, "status"> {
  const { loadBalancerIP = "", ipFamilies = ["IPv4"], ipFamilyPolicy } = service.spec ?? {};
  const spans = pool.filter(({ family }) => ipFamilies.includes(family));
  const usable = (text: string): string[] => {
    const ip = addressIn(spans, text);
    return ip === undefined || isTaken(ip) ? [] : [ip];
  };
  if (loadBalancerIP !== "" && usable(loadBalancerIP).length === 0) {
    return { ips: [], problem: "spec.loadBalancerIP is in use or outside --load-balancer-pool: change or remove it" };
  }
  const preferred = [loadBalancerIP, ...ingressIps(service), ...reserved].flatMap(usable);
  const ips = ipFamilies.flatMap(
    (family) =>
      preferred.find((ip) => ipFamily(ip) === family) ??
      firstFree(
        spans.filter((span) => span.family === family),
        isTaken,
      ) ??
      [],
  );
  if (ips.length >= (ipFamilyPolicy === "RequireDualStack" ? ipFamilies.length : 1)) return { ips };
  return {
    ips: [],
    problem: `no free ${ipFamilies.join(" and ")} address: extend --load-balancer-pool or delete a LoadBalancer Service`,
  };
}

function firstFree(spans: readonly AddressSpan[], isTaken: (ip: string) => boolean): string | undefined {
  for (const { family, first, last } of spans) {
    for (let bits = first; bits <= last; bits++) if (!isTaken(formatIp(family, bits))) return formatIp(family, bits);
  }
  return undefined;
}
