// The objects of the wide benchmark, with the shapes that charts and operators give them.
import { createHash } from "node:crypto";
import { podManifest } from "../api/manifests.ts";
import { numberMark } from "../api/request-shape.ts";

export const group = "bench.example";
const labelsOf = (name: string): Record<string, string> => ({
  app: name,
  "app.kubernetes.io/name": name,
  "app.kubernetes.io/managed-by": "Helm",
});

/** Base64 that does not compress, like a release of Helm. */
function noise(seed: string, bytes: number): string {
  return createHash("shake256", { outputLength: bytes }).update(seed).digest("base64");
}

/** Text that compresses as a dashboard or a rule file does. */
export function settings(seed: number, bytes: number): string {
  const line = (index: number): string => `panel_${index} = rate(requests_total{code="${(seed + index) % 599}"}[5m])\n`;
  return Array.from({ length: bytes / 50 }, (_, index) => line(index)).join("");
}

interface Manifest {
  readonly apiVersion: string;
  readonly kind: string;
  readonly metadata: Readonly<Record<string, unknown>>;
  readonly [field: string]: unknown;
}

export function pod(name: string, app: string, nodeName?: string): Manifest {
  const { metadata, spec, ...type } = JSON.parse(podManifest({ labels: { app } }).replace(numberMark, "")) as Manifest;
  return { ...type, metadata: { ...metadata, name }, spec: { ...(spec as object), nodeName } };
}

export function podStatus(index: number): object {
  const time = "2026-01-01T00:00:00Z";
  const podIP = `10.244.${index >> 8}.${index & 255}`;
  const running = (name: string): object => ({
    name,
    ready: true,
    started: true,
    restartCount: 0,
    image: `registry.example/shop/${name}:1.42.0`,
    imageID: `registry.example/shop/${name}@sha256:${createHash("sha256").update(name).digest("hex")}`,
    containerID: `containerd://${createHash("sha256").update(`${name}${index}`).digest("hex")}`,
    state: { running: { startedAt: time } },
  });
  const conditions = ["Initialized", "Ready", "ContainersReady", "PodScheduled"];
  return {
    status: {
      phase: "Running",
      podIP,
      podIPs: [{ ip: podIP }],
      startTime: time,
      conditions: conditions.map((type) => ({ type, status: "True", lastTransitionTime: time })),
      containerStatuses: ["log-shipper", "web"].map(running),
    },
  };
}

export function node(name: string): Manifest {
  const capacity = { cpu: "64", memory: "256Gi", pods: "110" };
  const images = Array.from({ length: 30 }, (_, index) => ({
    names: [`registry.example/i${index}:1`],
    sizeBytes: 1e8,
  }));
  const status = { capacity, allocatable: capacity, images, conditions: [{ type: "Ready", status: "True" }] };
  return { apiVersion: "v1", kind: "Node", metadata: { name, labels: { "kubernetes.io/hostname": name } }, status };
}

export function deployment(name: string, { replicas = 0, version = 0 } = {}): Manifest {
  const template = { metadata: { labels: { app: name, version: `v${version}` } }, spec: pod(name, name)["spec"] };
  const spec = { replicas, selector: { matchLabels: { app: name } }, template };
  return { apiVersion: "apps/v1", kind: "Deployment", metadata: { name, labels: labelsOf(name) }, spec };
}

export function service(name: string, app = name): Manifest {
  const spec = { selector: { app }, ports: [{ name: "http", port: 80, targetPort: "http" }] };
  return { apiVersion: "v1", kind: "Service", metadata: { name, labels: labelsOf(name) }, spec };
}

export function configMap(name: string, text: string, metadata: object = {}): Manifest {
  return { apiVersion: "v1", kind: "ConfigMap", metadata: { name, ...metadata }, data: { "settings.conf": text } };
}

export function release(name: string, version: number, bytes: number): Manifest {
  const labels = { owner: "helm", name, status: "superseded", version: String(version) };
  const metadata = { name: `sh.helm.release.v1.${name}.v${version}`, labels };
  const data = { release: noise(metadata.name, bytes) };
  return { apiVersion: "v1", kind: "Secret", metadata, type: "helm.sh/release.v1", data };
}

export function event(name: string, podName: string, namespace: string): Manifest {
  const time = new Date().toISOString().replace(/\.\d+/, "");
  return {
    apiVersion: "v1",
    kind: "Event",
    metadata: { name },
    involvedObject: { apiVersion: "v1", kind: "Pod", namespace, name: podName },
    reason: "Pulled",
    message: 'Container image "registry.example/shop/web:1.42.0" already present on machine',
    source: { component: "kubelet" },
    type: "Normal",
    count: 1,
    firstTimestamp: time,
    lastTimestamp: time,
  };
}

export function binding(name: string, kind: "RoleBinding" | "ClusterRoleBinding"): Manifest {
  const apiGroup = "rbac.authorization.k8s.io";
  const roleRef = { apiGroup, kind: "ClusterRole", name: "view" };
  return { apiVersion: `${apiGroup}/v1`, kind, metadata: { name }, roleRef, subjects: [{ kind: "User", name }] };
}

/** @param sections each adds about 2 kB to the schema */
export function definition(kind: string, sections: number): Manifest {
  const field = (type: string, index: number): object => ({ type, description: settings(index, 150) });
  const section = (index: number): object => ({
    type: "object",
    properties: Object.fromEntries(Array.from({ length: 10 }, (_, at) => [`field${at}`, field("string", index + at)])),
  });
  const strings = { type: "array", items: { type: "string" } };
  const spec = {
    type: "object",
    required: ["secretName"],
    "x-kubernetes-validations": [{ rule: "self.renewals >= 0" }],
    properties: {
      secretName: { type: "string", maxLength: 253 },
      renewals: { type: "integer", default: 3 },
      dnsNames: strings,
      ...Object.fromEntries(Array.from({ length: sections }, (_, index) => [`section${index}`, section(index)])),
    },
  };
  const status = { type: "object", "x-kubernetes-preserve-unknown-fields": true };
  const version = {
    name: "v1",
    served: true,
    storage: true,
    subresources: { status: {} },
    additionalPrinterColumns: [
      { name: "Secret", type: "string", jsonPath: ".spec.secretName" },
      { name: "Age", type: "date", jsonPath: ".metadata.creationTimestamp" },
    ],
    schema: { openAPIV3Schema: { type: "object", properties: { spec, status } } },
  };
  const plural = `${kind.toLowerCase()}s`;
  return {
    apiVersion: "apiextensions.k8s.io/v1",
    kind: "CustomResourceDefinition",
    metadata: { name: `${plural}.${group}` },
    spec: { group, scope: "Namespaced", names: { kind, plural }, versions: [version] },
  };
}

export function certificate(name: string, renewals = 1): Manifest {
  const fields = Object.fromEntries(Array.from({ length: 10 }, (_, at) => [`field${at}`, `${name}-value-${at}`]));
  const dnsNames = Array.from({ length: 10 }, (_, at) => `host${at}.${name}.example`);
  const spec = { secretName: name, renewals, dnsNames, section0: fields, section1: fields, section2: fields };
  return { apiVersion: `${group}/v1`, kind: "Certificate", metadata: { name, labels: labelsOf(name) }, spec };
}
