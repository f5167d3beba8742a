// Decides whether the path to a node's pods is broken, and describes it. Pure.
//
// A silent pod proves nothing: it may have ended, or a NetworkPolicy or its own firewall may drop the probe. So silence
// counts only for addresses of which their node has just reported, over the hosts' network, that they must respond.
import { tunnelName } from "@triarch/cni";
import { hostNames } from "@triarch/machine";
import { containsAddress } from "@triarch/packet-rules";
import { isPlainIp, type ProxyFlags } from "../flags.ts";

export const reportedPodsMax = 3;
const namesMax = 5;
const nodeFaults = ["bridgeDown", "forwardingOff"] as const;

/** What a node knows about one of its pod ranges. */
export interface PodReport {
  /** They respond to their node, and no policy isolates them. */
  readonly pods: readonly string[];
  /** The range's gateway address has pods behind it, and should respond. */
  readonly hasGateway: boolean;
  readonly fault?: (typeof nodeFaults)[number] | undefined;
  /** This node has found that the caller does not forward, which the caller's own probes cannot show. */
  readonly blamesCaller?: boolean;
}

export type RouteKind = "tunnel" | "wireGuard" | "direct" | "noRoute";
export type Cause = (typeof nodeFaults)[number] | "forwardDrops" | "ownForwarding" | RouteKind;
/** "untested": the node has no pod that must respond. "cut": probes do not get as far as its gateway address. */
export type Finding = "works" | "untested" | "cut" | Exclude<Cause, RouteKind>;

export function findingOf(report: PodReport, responded: { readonly pod: boolean; readonly gateway: boolean }): Finding {
  if (!responded.pod) {
    if (report.fault !== undefined) return report.fault;
    if (report.pods.length > 0) return responded.gateway ? "forwardDrops" : "cut";
    if (report.hasGateway && !responded.gateway) return "cut";
  }
  if (report.blamesCaller === true) return "ownForwarding";
  return responded.pod ? "works" : "untested";
}

export function isForwardingFault(cause: Cause | undefined): boolean {
  return cause === "forwardDrops" || cause === "forwardingOff";
}

/**
 * A report is unauthenticated, so it can direct probes only at its node's own range.
 * @returns undefined for anything else
 */
export function parseReport(body: unknown, cidr: string): PodReport | undefined {
  const { pods, hasGateway, fault, blamesCaller } = (body ?? {}) as Record<string, unknown>;
  if (!Array.isArray(pods)) return undefined;
  const isPod = (ip: unknown): ip is string => typeof ip === "string" && isPlainIp(ip) && containsAddress(cidr, ip);
  return {
    pods: pods.filter(isPod).slice(0, reportedPodsMax),
    hasGateway: hasGateway === true,
    fault: nodeFaults.find((known) => known === fault),
    blamesCaller: blamesCaller === true,
  };
}

export interface BrokenPath {
  readonly node: string;
  readonly cause: Cause;
}

/** One clause for each cause. The text is the same for as long as the faults are. */
export function describeBrokenPaths(
  paths: readonly BrokenPath[],
  { vxlanPort }: Pick<ProxyFlags, "vxlanPort">,
): string | undefined {
  const advice: Record<Cause, string> = {
    tunnel: `the VXLAN tunnel carries nothing; open ${vxlanPort}/udp between the hosts in both directions, and check ${tunnelName} and its routes on both; if one is behind NAT, \`triarch doctor\` on it has the remedy`,
    wireGuard: `the WireGuard tunnel carries nothing; check \`wg show ${hostNames.wireGuard}\` on both hosts, and that its UDP port is open`,
    direct:
      "the direct route carries nothing; allow the pod range between the hosts, and check the route back with `ip route` there",
    noRoute: `this host has no route to them; find what removes or overrides kube-proxy's routes, or takes ${tunnelName} down`,
    forwardDrops: "a firewall there drops forwarded packets; accept the pod range in its FORWARD chains",
    forwardingOff: "IP forwarding is off there; remove the sysctl setting that keeps turning it off",
    bridgeDown: `the bridge ${hostNames.podBridge} there is down or has lost its configuration; stop the program that keeps changing it, or else reboot that node`,
    ownForwarding: "this host does not forward its pods' packets; check its FORWARD chains and IP forwarding",
  };
  const clauses = [...Map.groupBy(paths, ({ cause }) => cause)].map(
    ([cause, group]) => `cannot reach the pods of ${nameList(group.map(({ node }) => node))}: ${advice[cause]}`,
  );
  return clauses.length === 0 ? undefined : clauses.sort().join("; ");
}

export function nameList(names: readonly string[]): string {
  const sorted = [...new Set(names)].sort();
  return (
    sorted.slice(0, namesMax).join(", ") + (sorted.length > namesMax ? ` and ${sorted.length - namesMax} more` : "")
  );
}
