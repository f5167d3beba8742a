// Keeps one section of a rule set for each pod with hostPorts.
import { isDeepStrictEqual } from "node:util";
import type { HostPortPod } from "@triarch/cni";
import type { RuleSet } from "@triarch/iptables";
import type { UdpFrontend } from "@triarch/packet-rules";
import type { ProblemReporter } from "../problem-reporter.ts";
import { podRules, screenPorts, sharedRules, type HostPort, type HostPortConfig } from "./host-port-rules.ts";

export class HostPortSections {
  /** By pod. */
  ports: ReadonlyMap<HostPortPod, readonly HostPort[]> = new Map();
  readonly #rules: Pick<RuleSet, "set">;
  readonly #problems: Pick<ProblemReporter, "report">;
  #planned: { readonly pods: readonly HostPortPod[]; readonly config: HostPortConfig } | undefined;

  constructor(rules: Pick<RuleSet, "set">, problems: Pick<ProblemReporter, "report">) {
    this.#rules = rules;
    this.#problems = problems;
  }

  /** @returns whether anything may have changed */
  plan(pods: readonly HostPortPod[], config: HostPortConfig): boolean {
    if (this.hasPlanned(pods) && isDeepStrictEqual(config, this.#planned?.config)) return false;
    const sectionOf = ({ uid }: HostPortPod): string => `${config.family} hostPorts ${uid}`;
    const current = new Set(pods.map(sectionOf));
    for (const section of (this.#planned?.pods ?? []).map(sectionOf)) {
      if (current.has(section)) continue;
      this.#rules.set(section, {});
      this.#problems.report(section, []);
    }
    this.ports = new Map(pods.map((pod) => [pod, this.#planPod(sectionOf(pod), pod, config)]));
    this.#rules.set("hostPorts", sharedRules(config, pods.length > 0));
    this.#planned = { pods, config };
    return true;
  }

  hasPlanned(pods: readonly HostPortPod[]): boolean {
    return pods === this.#planned?.pods;
  }

  get allPorts(): HostPort[] {
    return [...this.ports.values()].flat();
  }

  #planPod(section: string, pod: HostPortPod, config: HostPortConfig): readonly HostPort[] {
    const object = { apiVersion: "v1", kind: "Pod", namespace: pod.namespace, name: pod.name, uid: pod.uid };
    const { ports, skipped } = screenPorts(pod, config);
    this.#problems.report(
      section,
      skipped.map((problem) => ({ object, ...problem })),
    );
    const onRejected = (cause: string): void => {
      const message = `The pod's hostPorts are closed, because iptables rejected their rules: ${cause}`;
      this.#problems.report(section, [{ object, reason: "RulesRejected", message }]);
    };
    this.#rules.set(section, podRules(pod, ports), { section: {}, onRejected });
    return ports;
  }
}

export function udpFrontendsOf(ports: readonly HostPort[]): UdpFrontend[] {
  return ports
    .filter(({ protocol }) => protocol === "udp")
    .map(({ hostIp, hostPort, podIp, containerPort }) => ({
      ip: hostIp,
      port: hostPort,
      endpoints: [{ ip: podIp, port: containerPort }],
    }));
}
