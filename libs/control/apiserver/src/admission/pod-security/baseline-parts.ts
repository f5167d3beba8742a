// Helpers for the baseline checks of SELinux options and of the hosts in probes and lifecycle hooks.
import type { SELinuxOptions } from "@triarch/apimachinery";
import { type AnyContainer, plural, quotedSet } from "./check.ts";

const types = ["", "container_t", "container_init_t", "container_kvm_t"];
const typesSince31 = [...types, "container_engine_t"];

export function seLinuxTypes(minor: number): ReadonlySet<string> {
  return new Set(minor >= 31 ? typesSince31 : types);
}

/** Describes the forbidden settings in these options. Empty if there are none. */
export function badSeLinux(options: readonly SELinuxOptions[], allowed: ReadonlySet<string>): string {
  const bad = new Set(options.map(({ type = "" }) => type).filter((type) => !allowed.has(type)));
  return [
    ...(bad.size === 0 ? [] : [`${plural(bad.size, "type")} ${quotedSet(bad)}`]),
    ...(options.some(({ user = "" }) => user !== "") ? ["user may not be set"] : []),
    ...(options.some(({ role = "" }) => role !== "") ? ["role may not be set"] : []),
  ].join("; ");
}

interface Handler {
  readonly httpGet?: { readonly host?: string };
  readonly tcpSocket?: { readonly host?: string };
}

/** The kubelet runs probes from the node, so a custom host would let a pod send requests from the node's network. */
export function badHosts({ livenessProbe, readinessProbe, startupProbe, lifecycle }: AnyContainer): readonly string[] {
  const handlers: readonly (Handler | undefined)[] = [
    livenessProbe,
    readinessProbe,
    startupProbe,
    lifecycle?.postStart,
    lifecycle?.preStop,
  ];
  return handlers
    .flatMap((handler) => [handler?.httpGet?.host ?? "", handler?.tcpSocket?.host ?? ""])
    .filter((host) => host !== "");
}
