// The runtime's configuration of a pod's sandbox. Pure.
import type { Pod } from "@triarch/apimachinery";
import type { PodIdentity, SandboxConfig } from "@triarch/cri";
import { sandboxResources } from "../containers/pod-limits.ts";
import { podHostname } from "../volumes/network-files.ts";
import { allContainers } from "../model/pod-containers.ts";
import { dotted, hostPorts } from "../model/host-claims.ts";

export function sandboxConfig(
  pod: Pod,
  node: { attempt: number; nodeName: string; domain: string; runtimeHandler: string | undefined },
): SandboxConfig {
  const { metadata, spec } = pod;
  const hostNetwork = spec?.hostNetwork === true;
  return {
    pod: podIdentity(pod),
    attempt: node.attempt,
    hostname: hostNetwork ? node.nodeName.slice(0, 63) : podHostname(pod, node.domain),
    hostNetwork,
    hostPid: spec?.hostPID === true,
    hostIpc: spec?.hostIPC === true,
    sharePid: spec?.shareProcessNamespace === true,
    runtimeHandler: node.runtimeHandler,
    annotations: metadata?.annotations,
    privileged: allContainers(pod).some(({ container }) => container.securityContext?.privileged === true),
    seLinux: spec?.securityContext?.seLinuxOptions,
    ...sandboxResources(pod),
    portMappings: hostPorts(pod),
    sysctls: Object.fromEntries((spec?.securityContext?.sysctls ?? []).map(({ name, value }) => [dotted(name), value])),
  };
}

export function podIdentity({ metadata }: Pod): PodIdentity {
  return { uid: metadata?.uid ?? "", namespace: metadata?.namespace ?? "", name: metadata?.name ?? "" };
}
