// The paths of all IP families, as the rest of kube-proxy sees them.
import type { EndpointSlice, Service } from "@triarch/apimachinery";
import { familyOf } from "@triarch/packet-rules";
import type { Peer } from "../reachability/probe-plan.ts";
import { withoutBrokenRanges, withoutLostNodes } from "../reachability/usable-endpoints.ts";
import { PodPaths, type PodPathsOptions } from "./pod-paths.ts";
import type { ReportRequest } from "./report-request.ts";
import { describeBrokenPaths, type PodReport } from "./verdict.ts";

type Options = Omit<PodPathsOptions, "family" | "onChange">;

/** Pods are probed in some rounds of the hosts' probes, so the process wakes up no more often for them. */
const hostRoundsPerRound = 4;

export class PodReachability {
  readonly #options: Options;
  readonly #families: readonly PodPaths[];
  readonly #listeners: ((nodeName: string) => void)[] = [];

  constructor(options: Options) {
    const { nodeRoutes, clusterCidr } = (this.#options = options).flags;
    const onChange = (name: string): void => this.#listeners.forEach((listener) => listener(name));
    // Nothing is known about what a third-party network lets through.
    this.#families = nodeRoutes
      ? clusterCidr.map((cidr) => new PodPaths({ ...options, family: familyOf(cidr), onChange }))
      : [];
  }

  get brokenNodeCount(): number {
    return new Set(this.#families.flatMap(({ brokenRanges }) => [...brokenRanges.keys()])).size;
  }

  get problem(): string | undefined {
    const faults = this.#families.flatMap(({ lastingFaults }) => lastingFaults);
    return describeBrokenPaths(faults, this.#options.flags);
  }

  /** For a node whose pods have become unreachable, or reachable again. */
  onChange(listener: (nodeName: string) => void): void {
    this.#listeners.push(listener);
  }

  /** Without the endpoints on lost nodes and behind broken paths. */
  usable(service: Service | undefined, slices: readonly EndpointSlice[]): readonly EndpointSlice[] {
    return this.#families.reduce(
      (left, { brokenRanges }) => withoutBrokenRanges(service, left, brokenRanges),
      withoutLostNodes(service, slices, this.#options.reachability.lostNodes),
    );
  }

  readonly onHostRound = (ring: readonly Peer[], round: number): void => {
    if (round % hostRoundsPerRound !== 0) return;
    for (const paths of this.#families) paths.startRound(ring, round / hostRoundsPerRound);
  };

  suspect(nodeName: string): void {
    for (const paths of this.#families) paths.suspect(nodeName);
  }

  async serveReport(request: ReportRequest): Promise<PodReport | undefined> {
    return (await Promise.all(this.#families.map((paths) => paths.serveReport(request)))).find(Boolean);
  }
}
