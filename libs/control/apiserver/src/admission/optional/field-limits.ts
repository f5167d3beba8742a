// Plugins that reject one field each.
import { type JsonObject, type Pod, type Service, typed } from "@triarch/apimachinery";
import { type AdmissionPlugin, type AdmissionRequest, isCore, forbiddenError } from "../admission.ts";

/** With `externalIPs`, a tenant can intercept the cluster's traffic to any address. Existing ones may stay. */
export const denyServiceExternalIps: AdmissionPlugin = {
  name: "DenyServiceExternalIPs",
  validateCreate: (request) => rejectNewExternalIps(request, request.object, {}),
  validateUpdate: rejectNewExternalIps,
};

/** Required anti-affinity for a zone lets one pod keep others out of that whole zone. */
export const limitHardAntiAffinity: AdmissionPlugin = {
  name: "LimitPodHardAntiAffinityTopology",
  // Anti-affinity cannot change in an existing pod.
  validateCreate: (request) => {
    if (!isCore(request, "pods")) return;
    const hostname = "kubernetes.io/hostname";
    const antiAffinity = typed<Pod>(request.object).spec?.affinity?.podAntiAffinity;
    for (const { topologyKey } of antiAffinity?.requiredDuringSchedulingIgnoredDuringExecution ?? []) {
      if (topologyKey === hostname) continue;
      const why = `affinity.PodAntiAffinity.RequiredDuringScheduling has TopologyKey ${topologyKey} but only key ${hostname} is allowed`;
      throw forbiddenError(request, request.object, why);
    }
  },
};

function rejectNewExternalIps(request: AdmissionRequest, next: JsonObject, old: JsonObject): void {
  if (!isCore(request, "services")) return;
  const before = new Set(typed<Service>(old).spec?.externalIPs);
  if ((typed<Service>(next).spec?.externalIPs ?? []).every((address) => before.has(address))) return;
  throw forbiddenError(request, next, "Use of external IPs is denied by admission control");
}
