// Which server holds the virtual IP, as the servers report it themselves.
import type { ClusterConnection } from "@triarch/cluster-api";
import { probeVirtualIp } from "@triarch/host";
import { typedSettings } from "@triarch/plans";
import type { StatusProblem } from "../cluster/problem.ts";
import { responseTimeoutMs } from "./members.ts";

export interface VirtualIpStatus {
  readonly address: string;
  /** One server; none without a quorum, and two for a moment after a takeover. */
  readonly holders: readonly string[];
  /** One line for each server that tried to hold it and could not. */
  readonly failures: readonly string[];
}

/** @returns undefined if the cluster has no virtual IP */
export async function readVirtualIp(cluster: ClusterConnection): Promise<VirtualIpStatus | undefined> {
  const address = typedSettings(cluster.settings).virtualIp;
  if (address === undefined) return undefined;
  const { caPem } = await cluster.adminTls();
  const responses = await Promise.all(
    cluster.servers.map(async ({ name, apiUrl }) => {
      // A server that does not respond is reported as an unreachable member.
      const response = await probeVirtualIp(
        { apiUrl, caPem },
        { timeoutMs: responseTimeoutMs },
        { platform: cluster.platform },
      ).catch(() => undefined);
      return { ...response, name };
    }),
  );
  return {
    address,
    holders: responses.filter(({ held }) => held === address).map(({ name }) => name),
    failures: responses.flatMap(({ name, problem }) =>
      problem === undefined ? [] : [`${name} cannot hold the virtual IP: ${problem}`],
    ),
  };
}

/** @param hasQuorum without one, no server may hold the address, and the missing quorum is the problem */
export function virtualIpProblems(status: VirtualIpStatus | undefined, hasQuorum: boolean): readonly StatusProblem[] {
  if (status === undefined) return [];
  const failures = status.failures.map((message): StatusProblem => ({
    code: "virtualIp",
    subject: "virtualIp",
    message,
  }));
  if (!hasQuorum || status.holders.length === 1) return failures;
  const holders = status.holders.length === 0 ? "no server holds" : `${status.holders.join(" and ")} hold`;
  const remedy = "if this lasts, check that the servers reach each other's supervisor port, and see their logs";
  return [
    ...failures,
    { code: "virtualIp", subject: "virtualIp", message: `${holders} the virtual IP ${status.address}`, remedy },
  ];
}
