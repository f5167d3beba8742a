// Whether the servers hold back the Kubernetes release that they implement, and for whom (ADR 29).
import { parseUntrustedJson, utf8Text } from "@triarch/base";
import type { KubeClient } from "@triarch/client";

export interface ServedReleaseReport {
  readonly served: string;
  readonly implemented: string;
  /** Servers that run an earlier version. */
  readonly earlier: readonly string[];
  /** Servers that are not connected. */
  readonly awaited: readonly string[];
}

/** Undefined if the server that responds is of an earlier version, or the caller may not read it. */
export async function readServedRelease(client: KubeClient): Promise<ServedReleaseReport | undefined> {
  try {
    const { body } = await client.raw({ method: "GET", path: "/debug/release" });
    const report = parseUntrustedJson(utf8Text(body)) as Partial<ServedReleaseReport>;
    return report.served === undefined ? undefined : (report as ServedReleaseReport);
  } catch {
    return undefined;
  }
}

export function releaseWarnings(report: ServedReleaseReport | undefined): readonly string[] {
  if (report === undefined || report.served === report.implemented) return [];
  const { served, implemented, earlier, awaited } = report;
  const causes = [
    ...earlier.map((name) => `${name} runs an earlier version, so upgrade it`),
    ...awaited.map((name) => `${name} is not connected, so start it or run \`triarch member remove ${name}\``),
  ];
  return [`the cluster serves Kubernetes ${served} until every server has ${implemented}: ${causes.join("; ")}`];
}
