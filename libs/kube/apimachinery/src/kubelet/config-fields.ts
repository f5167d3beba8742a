// The fields of a KubeletConfiguration. Each one is the value of a flag, states what this kubelet always does, or is
// rejected. The flags' own parsers validate the values. Pure.
import { parseDurationMs } from "@triarch/base";
import type { JsonObject, JsonValue } from "../json.ts";
import { isObject } from "../meta/mutable.ts";
import { componentPorts } from "../net/ports.ts";

/** Of the flag `eviction-hard`. */
export const defaultEvictionThresholds =
  "memory.available<100Mi,nodefs.available<5%,nodefs.inodesFree<5%,imagefs.available<5%";

/** @returns the flag's value, or undefined to leave the flag alone. @throws Error for a value of another type */
type Spelling = (value: JsonValue | undefined, config: JsonObject) => string | undefined;

function scalar(value: JsonValue | undefined): string {
  if (typeof value === "string" || typeof value === "number") return String(value);
  throw new Error("Use a string or a number.");
}

function items(value: JsonValue | undefined): readonly JsonValue[] {
  if (Array.isArray(value)) return value as readonly JsonValue[];
  throw new Error("Use a list.");
}

function pairs(value: JsonValue | undefined, separator: string): readonly string[] {
  if (!isObject(value)) throw new Error("Use a mapping of names to values.");
  return Object.entries(value).map(([name, item]) => `${name}${separator}${scalar(item)}`);
}

/** Tools that print a configuration write a zero for a field that is not set. */
function isZero(value: JsonValue | undefined): boolean {
  return value === 0 || value === "" || (typeof value === "string" && parseDurationMs(value) === 0);
}

const unlessZero: Spelling = (value) => (isZero(value) ? undefined : scalar(value));
const list: Spelling = (value) => items(value).map(scalar).join() || undefined;
const mapping: Spelling = (value) => pairs(value, "=").join() || undefined;
/** As in Kubernetes, 100% turns a signal off. */
const thresholds = (value: JsonValue | undefined): string => pairs(value, "<").join().replaceAll("<100%", "<0%");

const hardThresholds: Spelling = (value, config) =>
  config["mergeDefaultEvictionSettings"] === true
    ? `${defaultEvictionThresholds},${thresholds(value)}`
    : thresholds(value);

const oneAddress: Spelling = (value, config) => {
  if (items(value).length > 1) throw new Error("Use one address.");
  return list(value, config);
};

const absolutePath: Spelling = (value) => {
  if (value === "" || scalar(value).startsWith("/")) return scalar(value) || undefined;
  throw new Error("Use an absolute path.");
};

const taints: Spelling = (value, config) => {
  const spelled = items(value).map((taint) => {
    if (!isObject(taint)) throw new Error("Use taints with key, value and effect.");
    const suffix = taint["value"] === undefined ? "" : `=${scalar(taint["value"])}`;
    return `${scalar(taint["key"])}${suffix}:${scalar(taint["effect"])}`;
  });
  return list(spelled, config);
};

export const kubeletFlagFields = new Map<string, readonly [flag: string, spell: Spelling]>([
  ["allowedUnsafeSysctls", ["allowed-unsafe-sysctls", list]],
  ["clusterDNS", ["cluster-dns", oneAddress]],
  ["clusterDomain", ["cluster-domain", unlessZero]],
  ["containerLogMaxFiles", ["container-log-max-files", scalar]],
  ["containerLogMaxSize", ["container-log-max-size", unlessZero]],
  ["evictionHard", ["eviction-hard", hardThresholds]],
  ["evictionMaxPodGracePeriod", ["eviction-max-pod-grace-period", scalar]],
  ["evictionMinimumReclaim", ["eviction-minimum-reclaim", mapping]],
  ["evictionPressureTransitionPeriod", ["eviction-pressure-transition-period", unlessZero]],
  ["evictionSoft", ["eviction-soft", thresholds]],
  ["evictionSoftGracePeriod", ["eviction-soft-grace-period", mapping]],
  ["imageGCHighThresholdPercent", ["image-gc-high-threshold", scalar]],
  ["imageGCLowThresholdPercent", ["image-gc-low-threshold", scalar]],
  ["imageMaximumGCAge", ["image-maximum-gc-age", unlessZero]],
  ["imageMinimumGCAge", ["minimum-image-ttl-duration", unlessZero]],
  ["kubeReserved", ["kube-reserved", mapping]],
  ["maxPods", ["max-pods", unlessZero]],
  ["nodeLeaseDurationSeconds", ["lease-duration", unlessZero]],
  ["nodeStatusMaxImages", ["node-status-max-images", scalar]],
  ["nodeStatusUpdateFrequency", ["node-status-update-frequency", unlessZero]],
  ["podPidsLimit", ["pod-max-pids", scalar]],
  ["providerID", ["provider-id", unlessZero]],
  ["registerWithTaints", ["register-with-taints", taints]],
  ["resolvConf", ["resolv-conf", (value, config) => absolutePath(value, config) ?? "/dev/null"]],
  ["runtimeRequestTimeout", ["runtime-request-timeout", unlessZero]],
  ["shutdownGracePeriod", ["shutdown-grace-period", scalar]],
  ["shutdownGracePeriodCriticalPods", ["shutdown-grace-period-critical-pods", unlessZero]],
  ["staticPodPath", ["pod-manifest-path", absolutePath]],
  ["systemReserved", ["system-reserved", mapping]],
]);

/** By field path: the values that need no flag. */
export const kubeletStatedFields = new Map<string, readonly unknown[]>([
  ["authentication.anonymous.enabled", [false]],
  ["authentication.webhook.enabled", [true]],
  ["authorization.mode", ["Webhook"]],
  ["cgroupsPerQOS", [true]],
  ["configMapAndSecretChangeDetectionStrategy", ["Watch"]],
  ["containerLogMonitorInterval", ["10s"]],
  ["cpuCFSQuota", [true]],
  ["cpuManagerPolicy", ["none"]],
  ["enableControllerAttachDetach", [true]],
  ["enableDebuggingHandlers", [true]],
  ["enableServer", [true]],
  ["failCgroupV1", [false]],
  ["failSwapOn", [false]],
  ["healthzBindAddress", ["127.0.0.1"]],
  ["healthzPort", [componentPorts.kubeletHealth]],
  ["localStorageCapacityIsolation", [true]],
  ["memoryManagerPolicy", ["None"]],
  ["memoryReservationPolicy", ["None"]],
  ["mergeDefaultEvictionSettings", [true, false]],
  ["podsPerCore", [0]],
  ["protectKernelDefaults", [false]],
  ["readOnlyPort", [0]],
  ["registerNode", [true]],
  ["rotateCertificates", [true]],
  ["seccompDefault", [true]],
  ["serializeImagePulls", [false]],
  ["topologyManagerPolicy", ["none"]],
]);

/** For rejected fields whose purpose is served in another way. */
export const kubeletRemedies = new Map([
  ["address", "start the host with --advertise-address"],
  ["cgroupDriver", "remove it, because the kubelet uses the runtime's driver"],
  ["containerRuntimeEndpoint", "start the host with --container-runtime-endpoint"],
  ["logging.verbosity", "use the setting log-level"],
  ["memoryThrottlingFactor", "remove it, because the kubelet does not set memory.high"],
  ["podLogsDir", "use the flag container-log-dir"],
  ["port", "start the host with --kubelet-port"],
]);
