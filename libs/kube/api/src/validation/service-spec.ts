// Validates the spec and status of a Service.
import {
  sourceRangesAnnotation,
  dns1123Label,
  dns1123Subdomain,
  duplicate,
  type FieldError,
  forbidden,
  invalid,
  labelKey,
  notSupported,
  required,
  type Service,
  type ServicePort,
  type ServiceSpec,
  type ServiceStatus,
  validateLabels,
  validCidr,
} from "@triarch/apimachinery";
import { checkEnum, checkPort, checkPortOrName, checkText, type Errors } from "./basics.ts";
import { portProtocols } from "./containers.ts";
import { checkClusterIpChange, checkClusterIps, isHeadless } from "./service-addresses.ts";
import { checkBalancerHost, checkCidr, checkEndpointIp, checkIp } from "./stored-addresses.ts";

const types = ["ClusterIP", "ExternalName", "LoadBalancer", "NodePort"];
const trafficPolicies = ["Cluster", "Local"];
const distributions = ["PreferClose", "PreferSameZone", "PreferSameNode"];
const affinitySecondsMax = 86_400;
const modeAnnotation = "service.kubernetes.io/topology-mode";
const hintsAnnotation = "service.kubernetes.io/topology-aware-hints";
const onlyForBalancers = "may only be used when `type` is 'LoadBalancer'";

/** Reports whether the Service is reachable from outside the cluster, so that `externalTrafficPolicy` applies. */
export function isExternallyAccessible({ type, externalIPs = [] }: Partial<ServiceSpec>): boolean {
  return type === "LoadBalancer" || type === "NodePort" || (type === "ClusterIP" && externalIPs.length > 0);
}

/** Reports whether the Service has a health check node port, which shows whether a node has local endpoints. */
function isHealthChecked({ type, externalTrafficPolicy }: ServiceSpec): boolean {
  return type === "LoadBalancer" && externalTrafficPolicy === "Local";
}

/**
 * Validates a Service, and returns the errors in Kubernetes' order.
 *
 * @param old the stored Service on an update; IPs and CIDRs that it already has are not validated again
 */
export function validateService(service: Service, old?: Service): readonly FieldError[] {
  const spec = service.spec ?? {};
  // Kubernetes allocates IPs before validation, so errors in them are the only ones reported.
  const errors: Errors = [];
  checkClusterIps(errors, spec, old?.spec?.clusterIPs);
  if (errors.length > 0) return errors;
  checkTopology(errors, service.metadata?.annotations ?? {});
  const ports = spec.ports ?? [];
  if (ports.length === 0 && !isHeadless(spec) && spec.type !== "ExternalName") errors.push(required("spec.ports"));
  checkTypeFields(errors, spec);
  checkPorts(errors, ports);
  errors.push(...validateLabels(spec.selector, "spec.selector"));
  checkAffinity(errors, spec);
  (spec.externalIPs ?? []).forEach((ip, i) => {
    const path = `spec.externalIPs[${i}]`;
    if (checkIp(errors, path, ip, old?.spec?.externalIPs)) checkEndpointIp(errors, path, ip);
  });
  checkEnum(errors, "spec.type", spec.type, types);
  checkNodePorts(errors, ports, spec.type);
  checkPortPairs(errors, ports);
  checkBalancer(errors, service, old);
  checkTrafficPolicies(errors, spec);
  const distribution = spec.trafficDistribution;
  if (distribution !== undefined && !distributions.includes(distribution)) {
    errors.push(notSupported("spec.trafficDistribution", distribution, distributions));
  }
  return errors;
}

export function validateServiceChange(spec: ServiceSpec, old: ServiceSpec): readonly FieldError[] {
  const errors: Errors = [];
  checkClusterIps(errors, spec, old.clusterIPs);
  if (errors.length > 0) return [];
  checkClusterIpChange(errors, spec, old);
  const balances = spec.type === "LoadBalancer" && old.type === "LoadBalancer";
  if (balances && spec.loadBalancerClass !== old.loadBalancerClass) {
    errors.push(invalid("spec.loadBalancerClass", spec.loadBalancerClass, "may not change once set"));
  }
  // Kubernetes validates the class a second time as part of the update.
  checkBalancerClass(errors, spec);
  const port = spec.healthCheckNodePort ?? 0;
  if (isHealthChecked(spec) && isHealthChecked(old) && port !== (old.healthCheckNodePort ?? 0)) {
    errors.push(forbidden("spec.healthCheckNodePort", "field is immutable"));
  }
  return errors;
}

function checkTopology(errors: Errors, annotations: Readonly<Record<string, string>>): void {
  const [mode, hints] = [annotations[modeAnnotation], annotations[hintsAnnotation]];
  if (mode === undefined || hints === undefined || mode === hints) return;
  const text = `must match annotations[${hintsAnnotation}] when both are specified`;
  errors.push(invalid(`metadata.annotations[${modeAnnotation}]`, mode, text));
}

/** Validates the fields that the Service's type requires or forbids. */
function checkTypeFields(errors: Errors, spec: ServiceSpec): void {
  const { type = "" } = spec;
  if ((type === "NodePort" || type === "LoadBalancer") && isHeadless(spec)) {
    errors.push(invalid("spec.clusterIPs[0]", "None", `may not be set to 'None' for ${type} services`));
  }
  if (type !== "ExternalName") return;
  const text = "may not be set for ExternalName services";
  if ((spec.clusterIPs ?? []).length > 0) errors.push(forbidden("spec.clusterIPs", text));
  if ((spec.ipFamilies ?? []).length > 0) errors.push(forbidden("spec.ipFamilies", text));
  if (spec.ipFamilyPolicy !== undefined) errors.push(forbidden("spec.ipFamilyPolicy", text));
  const name = (spec.externalName ?? "").replace(/\.$/, "");
  if (name === "") errors.push(required("spec.externalName"));
  else checkText(errors, "spec.externalName", name, dns1123Subdomain);
}

function checkPorts(errors: Errors, ports: readonly Partial<ServicePort>[]): void {
  const names = new Set<string>();
  ports.forEach(({ name = "", port = 0, protocol, targetPort, appProtocol }, i) => {
    const field = `spec.ports[${i}]`;
    if (name === "" && ports.length > 1) errors.push(required(`${field}.name`));
    else if (name !== "") {
      checkText(errors, `${field}.name`, name, dns1123Label);
      if (names.has(name)) errors.push(duplicate(`${field}.name`, name));
      names.add(name);
    }
    checkPort(errors, `${field}.port`, port);
    checkEnum(errors, `${field}.protocol`, protocol, portProtocols);
    checkPortOrName(errors, `${field}.targetPort`, targetPort);
    if (appProtocol !== undefined) checkText(errors, `${field}.appProtocol`, appProtocol, labelKey);
  });
}

/** Each pair of node port and protocol must be unique. */
function checkNodePorts(errors: Errors, ports: readonly Partial<ServicePort>[], type: string | undefined): void {
  if (ports.every(({ nodePort = 0 }) => nodePort === 0)) return;
  if (type === "ClusterIP") {
    ports.forEach(({ nodePort = 0 }, i) => {
      if (nodePort === 0) return;
      errors.push(forbidden(`spec.ports[${i}].nodePort`, "may not be used when `type` is 'ClusterIP'"));
    });
  }
  const seen = new Set<string>();
  ports.forEach(({ protocol = "", nodePort = 0 }, i) => {
    const key = `${protocol}/${nodePort}`;
    if (nodePort !== 0 && seen.has(key)) errors.push(duplicate(`spec.ports[${i}].nodePort`, nodePort));
    seen.add(key);
  });
}

function checkPortPairs(errors: Errors, ports: readonly Partial<ServicePort>[]): void {
  if (ports.length < 2) return;
  const seen = new Set<string>();
  ports.forEach(({ protocol = "", port = 0 }, i) => {
    const key = `${protocol}/${port}`;
    if (seen.has(key)) {
      const shown = { Name: "", Protocol: protocol, AppProtocol: null, Port: port, TargetPort: 0, NodePort: 0 };
      errors.push(duplicate(`spec.ports[${i}]`, shown));
    }
    seen.add(key);
  });
}

function checkAffinity(errors: Errors, spec: ServiceSpec): void {
  const { sessionAffinity: affinity, sessionAffinityConfig: config } = spec;
  checkEnum(errors, "spec.sessionAffinity", affinity, ["ClientIP", "None"]);
  const path = "spec.sessionAffinityConfig";
  if (affinity === "None" && config !== undefined) {
    errors.push(forbidden(path, "must not be set when session affinity is None"));
  }
  if (affinity !== "ClientIP") return;
  const text = "when session affinity type is ClientIP";
  const seconds = config?.clientIP?.timeoutSeconds;
  if (config === undefined) errors.push(required(path, text));
  else if (config.clientIP === undefined) errors.push(required(`${path}.clientIP`, text));
  else if (seconds === undefined) errors.push(required(`${path}.clientIP.timeoutSeconds`, text));
  else if (seconds <= 0 || seconds > affinitySecondsMax) {
    const why = `must be greater than 0 and less than ${affinitySecondsMax}`;
    errors.push(invalid(`${path}.clientIP.timeoutSeconds`, seconds, why));
  }
}

function checkBalancer(errors: Errors, { metadata, spec = {} }: Service, old: Service | undefined): void {
  const balances = spec.type === "LoadBalancer";
  const annotation = metadata?.annotations?.[sourceRangesAnnotation];
  const ranges = spec.loadBalancerSourceRanges ?? [];
  if (ranges.length > 0) {
    const path = "spec.LoadBalancerSourceRanges";
    if (!balances) errors.push(forbidden(path, onlyForBalancers));
    const known = old?.spec?.loadBalancerSourceRanges?.map((range) => range.trim());
    ranges.forEach((range, i) => checkCidr(errors, `${path}[${i}]`, range.trim(), known));
  } else if (annotation !== undefined) {
    const path = `metadata.annotations[${sourceRangesAnnotation}]`;
    if (!balances) errors.push(forbidden(path, onlyForBalancers));
    if (annotation !== old?.metadata?.annotations?.[sourceRangesAnnotation] && annotation.trim() !== "") {
      for (const range of annotation.split(",")) checkText(errors, path, range.trim(), validCidr);
    }
  }
  if (!balances && spec.allocateLoadBalancerNodePorts !== undefined) {
    errors.push(forbidden("spec.allocateLoadBalancerNodePorts", onlyForBalancers));
  }
  checkBalancerClass(errors, spec);
}

function checkBalancerClass(errors: Errors, spec: ServiceSpec): void {
  const name = spec.loadBalancerClass;
  if (name === undefined) return;
  if (spec.type === "LoadBalancer") checkText(errors, "spec.loadBalancerClass", name, labelKey);
  else errors.push(forbidden("spec.loadBalancerClass", onlyForBalancers));
}

function checkTrafficPolicies(errors: Errors, spec: ServiceSpec): void {
  const { externalTrafficPolicy: external = "", internalTrafficPolicy: internal, healthCheckNodePort = 0 } = spec;
  const path = "spec.externalTrafficPolicy";
  if (isExternallyAccessible(spec)) checkEnum(errors, path, external, trafficPolicies);
  else if (external !== "") {
    errors.push(invalid(path, external, "may only be set for externally-accessible services"));
  }
  if (healthCheckNodePort !== 0 && !isHealthChecked(spec)) {
    const text = "may only be set when `type` is 'LoadBalancer' and `externalTrafficPolicy` is 'Local'";
    errors.push(invalid("spec.healthCheckNodePort", healthCheckNodePort, text));
  } else if (healthCheckNodePort !== 0) {
    // An unset port is allocated after validation.
    checkPort(errors, "spec.healthCheckNodePort", healthCheckNodePort);
  }
  if (internal !== undefined) {
    checkEnum(errors, "spec.internalTrafficPolicy", internal, trafficPolicies, "unsupported");
  } else if (types.includes(spec.type ?? "") && spec.type !== "ExternalName") {
    errors.push(required("spec.internalTrafficPolicy"));
  }
}

/**
 * Validates the status that a load balancer controller writes.
 *
 * @param known the IPs that the stored status has
 */
export function validateServiceStatus(
  spec: ServiceSpec,
  status: ServiceStatus,
  known: readonly string[],
): readonly FieldError[] {
  const errors: Errors = [];
  const path = "status.loadBalancer.ingress";
  const ingresses = status.loadBalancer?.ingress ?? [];
  if (ingresses.length > 0 && spec.type !== "LoadBalancer") {
    return [forbidden(path, "may only be used when `spec.type` is 'LoadBalancer'")];
  }
  ingresses.forEach(({ ip = "", ipMode, hostname = "" }, i) => {
    const field = `${path}[${i}]`;
    if (ip !== "") checkIp(errors, `${field}.ip`, ip, known);
    if (ip !== "" && ipMode === undefined) {
      errors.push(required(`${field}.ipMode`, "must be specified when `ip` is set"));
    } else if (ip === "" && ipMode !== undefined) {
      errors.push(forbidden(`${field}.ipMode`, "may not be specified when `ip` is not set"));
    } else if (ipMode !== undefined) {
      checkEnum(errors, `${field}.ipMode`, ipMode, ["Proxy", "VIP"], "unsupported");
    }
    checkBalancerHost(errors, `${field}.hostname`, hostname);
  });
  return errors;
}
