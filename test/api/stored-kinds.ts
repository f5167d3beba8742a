// The kinds whose objects an API server without controllers only stores, each with an object and changes to it.
import { danglingCondition } from "@triarch/api";
import type { JsonObject } from "@triarch/apimachinery";
import type { PatchType } from "./api-client.ts";

interface Example {
  /** Everything but apiVersion, kind and metadata. A function gets the name and a reference to the namespace. */
  readonly content: JsonObject | ((name: string, namespace: JsonObject) => JsonObject);
  /** In the order of a list, for a kind that restricts them. */
  readonly names?: readonly [string, string, string];
  /** Merge patches. */
  readonly changes?: readonly [JsonObject, JsonObject];
  /** Merge patches of the status, if that is a subresource. */
  readonly statuses?: readonly JsonObject[];
  /** The server adds a condition to each new object. */
  readonly getsCondition?: true;
  /** A write of the status may also change annotations. */
  readonly statusAnnotates?: true;
  /** An update needs no resourceVersion. */
  readonly updatesUnconditionally?: true;
  /** Default: merge and strategic. */
  readonly patchTypes?: readonly PatchType[];
  /** It matches `content`. */
  readonly fieldSelector?: string;
}

export interface StoredKind extends Example {
  readonly apiVersion: string;
  readonly resource: string;
  readonly kind: string;
  readonly namespaced: boolean;
}

function namespaced(apiVersion: string, resource: string, kind: string, example: Example): StoredKind {
  return { apiVersion, resource, kind, namespaced: true, ...example };
}

function clusterWide(...args: Parameters<typeof namespaced>): StoredKind {
  return { ...namespaced(...args), namespaced: false };
}

/** A PKCS #10 request for CN=e2e-example. Its private key was discarded. */
const request =
  "LS0tLS1CRUdJTiBDRVJUSUZJQ0FURSBSRVFVRVNULS0tLS0KTUlIUk1IZ0NBUUF3RmpFVU1CSUdBMVVFQXd3TFpUSmxMV1Y0WVcxd2JHVXdX" +
  "VEFUQmdjcWhrak9QUUlCQmdncQpoa2pPUFFNQkJ3TkNBQVRoU0lFaEc4dU55K3hmVy9uWS9pSnI0NVRtMGlrcnQrSUpoaTI4MXZ3cTZvQklS" +
  "M0ZoCkJIOUIrd2FvRmkyQURVdVBJeUV3VnpObUlSbGlaK3pseWdFMm9BQXdDZ1lJS29aSXpqMEVBd0lEU1FBd1JnSWgKQUpXZFpyYnFDT1Az" +
  "U0JaVTdNREVldkZ3RDdrcStJMmI1M2pRNkZwVEFvVUVBaUVBZzYraUtOVGR3RnFPTXYxMwpLdlU5bVZTQjVEQ0RLSDlZTnQ4WWhBam1USVE9" +
  "Ci0tLS0tRU5EIENFUlRJRklDQVRFIFJFUVVFU1QtLS0tLQo=";
const usages = ["digital signature", "key encipherment", "server auth"];
export const signingRequest = { request, signerName: "example.com/e2e", expirationSeconds: 3600, usages };

const now = "2026-01-02T03:04:05Z";
/** The first status has one condition, and the second adds another. */
const growing = (first: JsonObject, ...kept: JsonObject[]): JsonObject[] => [
  { conditions: [...kept, first] },
  { conditions: [...kept, first, { ...first, type: "SeenAgain", message: "set again" }] },
];
/** Flow control conditions require neither a message nor a time. */
const bare = { type: "Seen", status: "False", reason: "test" };
const condition = { type: "Seen", status: "True", reason: "Test", message: "set by a test", lastTransitionTime: now };
const containers = [{ name: "c", image: "i" }];
const jobTemplate = { spec: { template: { spec: { restartPolicy: "Never", containers } } } };
const csiVolumes = [
  { name: "plain", csi: { driver: "unregistered.example.com" } },
  { name: "read-only", csi: { driver: "unregistered.example.com", fsType: "ext4", readOnly: true } },
];
const volumeMounts = csiVolumes.map(({ name }) => ({ name, mountPath: `/mnt/${name}` }));
const amounts = (count: number) => ({ cpu: `${count}m`, memory: `${count}Mi`, "ephemeral-storage": `${count}Gi` });
const limit = { type: "Container", default: amounts(500), defaultRequest: amounts(200), max: amounts(500) };
const subsets = (ip: string, port: number) => [{ addresses: [{ ip }], ports: [{ port, protocol: "TCP" }] }];
const event = { type: "Normal", reason: "Test" };
export const newEvent = {
  ...event,
  eventTime: "2017-09-19T13:49:16.000000Z",
  note: "first",
  action: "Do",
  reportingController: "test-controller",
  reportingInstance: "test-node",
};
const series = (count: number) => ({ series: { count, lastObservedTime: `2017-09-19T13:49:1${count}.000000Z` } });
/** Go clients serialize these times relative to Go's zero time, in the year 1. */
const lease = (turn: number): JsonObject => ({
  holderIdentity: `holder${turn}`,
  leaseDurationSeconds: 30 + turn,
  leaseTransitions: turn,
  acquireTime: `0001-01-01T00:00:${turn}2.000000Z`,
  renewTime: `0001-01-01T00:00:${turn}5.000000Z`,
});
const flowRule = {
  subjects: [{ kind: "User", user: { name: "nobody" } }],
  nonResourceRules: [{ verbs: ["*"], nonResourceURLs: ["*"] }],
};
const level = { priorityLevelConfiguration: { name: "global-default" } };
const shares = (nominalConcurrencyShares: number) => ({ spec: { limited: { nominalConcurrencyShares } } });
const admission = "admissionregistration.k8s.io/v1";
const rule = { apiGroups: ["apps"], apiVersions: ["v1"], operations: ["CREATE"], resources: ["deployments"] };
const matchConstraints = { resourceRules: [rule] };
const applyConfiguration = { expression: "Object{spec: Object.spec{replicas: 2}}" };
const mutations = [{ patchType: "ApplyConfiguration", applyConfiguration }];
const backend = { service: { name: "backend", port: { number: 8080 } } };
const http = { paths: [{ path: "/", pathType: "ImplementationSpecific", backend }] };
const patchTypes = ["merge", "strategic", "apply", "json"] as const;
const claim = { spec: { devices: { requests: [{ name: "r", exactly: { deviceClassName: "example.com" } }] } } };
const allocated = { devices: { results: [{ request: "r", driver: "d.example.com", pool: "p", device: "x" }] } };
const pool = { name: "pool", generation: 1, resourceSliceCount: 1 };

export const storedKinds: readonly StoredKind[] = [
  namespaced("v1", "configmaps", "ConfigMap", {
    content: { data: { a: "1", b: "2" } },
    changes: [{ data: { a: "3" } }, { data: { a: null, b: null, c: "4" } }],
    updatesUnconditionally: true,
  }),
  namespaced("v1", "secrets", "Secret", {
    content: { type: "Opaque", data: { key: btoa("first") } },
    changes: [{ data: { key: btoa("second") } }, {}],
  }),
  namespaced("v1", "serviceaccounts", "ServiceAccount", {
    content: (name) => (name.endsWith("2") ? { automountServiceAccountToken: false } : {}),
    changes: [{ automountServiceAccountToken: false }, { automountServiceAccountToken: true }],
  }),
  namespaced("v1", "pods", "Pod", {
    content: { spec: { containers: [{ name: "c", image: "i", volumeMounts }], volumes: csiVolumes } },
  }),
  namespaced("v1", "podtemplates", "PodTemplate", { content: { template: { spec: { containers } } } }),
  namespaced("v1", "limitranges", "LimitRange", {
    content: { spec: { limits: [{ ...limit, min: amounts(100) }] } },
    changes: [{ spec: { limits: [{ ...limit, min: amounts(49) }] } }, {}],
  }),
  namespaced("v1", "resourcequotas", "ResourceQuota", {
    content: { spec: { hard: { cpu: "1", memory: "500Mi" } } },
    changes: [{ spec: { hard: { memory: "750Mi" } } }, { spec: { hard: { cpu: "2", memory: "1Gi" } } }],
    updatesUnconditionally: true,
  }),
  namespaced("v1", "services", "Service", {
    content: { spec: { type: "LoadBalancer", loadBalancerClass: "example.com/vip", ports: [{ port: 80 }] } },
    statuses: [
      { loadBalancer: { ingress: [{ ip: "203.0.113.1", ipMode: "VIP" }] } },
      // This is how Go clients serialize an unset time.
      { conditions: [{ ...condition, lastTransitionTime: null }] },
    ],
    statusAnnotates: true,
  }),
  namespaced("v1", "endpoints", "Endpoints", {
    content: { subsets: subsets("10.0.0.24", 80) },
    changes: [{ subsets: subsets("10.0.0.25", 8080) }, {}],
  }),
  clusterWide("v1", "nodes", "Node", {
    content: { spec: { unschedulable: true }, status: { phase: "Running", conditions: [{ ...bare, type: "Ready" }] } },
  }),
  namespaced("v1", "events", "Event", {
    content: (_name, involvedObject) => ({ ...event, involvedObject, message: "first", count: 1 }),
    changes: [{ message: "second" }, series(9)],
    updatesUnconditionally: true,
  }),
  namespaced("events.k8s.io/v1", "events", "Event", {
    content: (_name, regarding) => ({ ...newEvent, regarding }),
    changes: [series(2), series(9)],
    updatesUnconditionally: true,
    fieldSelector: "reportingController=test-controller",
  }),
  namespaced("coordination.k8s.io/v1", "leases", "Lease", {
    content: { spec: lease(0) },
    changes: [{ spec: lease(1) }, { spec: lease(2) }],
  }),
  namespaced("batch/v1", "cronjobs", "CronJob", {
    content: { spec: { schedule: "*/1 * * * ?", concurrencyPolicy: "Allow", failedJobsHistoryLimit: 0, jobTemplate } },
    statuses: [{ lastScheduleTime: now }, { lastScheduleTime: "2026-01-02T03:05:05Z" }],
    statusAnnotates: true,
  }),
  clusterWide("scheduling.k8s.io/v1", "priorityclasses", "PriorityClass", {
    content: { value: 1 },
    changes: [{ description: "first" }, { description: "second" }],
  }),
  clusterWide("node.k8s.io/v1", "runtimeclasses", "RuntimeClass", { content: { handler: "none" } }),
  clusterWide("certificates.k8s.io/v1", "certificatesigningrequests", "CertificateSigningRequest", {
    content: { spec: signingRequest },
    fieldSelector: `spec.signerName=${signingRequest.signerName}`,
  }),

  clusterWide("flowcontrol.apiserver.k8s.io/v1", "flowschemas", "FlowSchema", {
    content: {
      spec: { ...level, matchingPrecedence: 10_000, distinguisherMethod: { type: "ByUser" }, rules: [flowRule] },
    },
    changes: [{ spec: { matchingPrecedence: 9_999 } }, { spec: { matchingPrecedence: 9_000 } }],
    statuses: growing(bare, { ...danglingCondition({ spec: level }, true), lastTransitionTime: now }),
    getsCondition: true,
  }),
  clusterWide("flowcontrol.apiserver.k8s.io/v1", "prioritylevelconfigurations", "PriorityLevelConfiguration", {
    content: { spec: { type: "Limited", limited: { nominalConcurrencyShares: 2, limitResponse: { type: "Reject" } } } },
    changes: [shares(4), shares(6)],
    statuses: growing(bare),
  }),

  clusterWide(admission, "mutatingadmissionpolicies", "MutatingAdmissionPolicy", {
    content: { spec: { matchConstraints, reinvocationPolicy: "Never", mutations } },
    changes: [
      { spec: { failurePolicy: "Ignore", reinvocationPolicy: "IfNeeded" } },
      { spec: { failurePolicy: "Fail", reinvocationPolicy: "Never" } },
    ],
  }),
  clusterWide(admission, "mutatingadmissionpolicybindings", "MutatingAdmissionPolicyBinding", {
    content: { spec: { policyName: "first.example.com" } },
    changes: [{ spec: { policyName: "second.example.com" } }, { spec: { policyName: "third.example.com" } }],
  }),
  clusterWide(admission, "validatingadmissionpolicies", "ValidatingAdmissionPolicy", {
    content: { spec: { matchConstraints, validations: [{ expression: "object.spec.replicas <= 100" }] } },
    changes: [
      { spec: { failurePolicy: "Ignore" } },
      { spec: { failurePolicy: "Fail", validations: [{ expression: "object.spec.replicas <= 90" }] } },
    ],
    statuses: growing(condition),
  }),
  clusterWide(admission, "validatingadmissionpolicybindings", "ValidatingAdmissionPolicyBinding", {
    content: { spec: { policyName: "first.example.com", validationActions: ["Deny"] } },
    changes: [{ spec: { validationActions: ["Warn"] } }, { spec: { validationActions: ["Audit"] } }],
  }),

  namespaced("discovery.k8s.io/v1", "endpointslices", "EndpointSlice", {
    content: { addressType: "IPv4", endpoints: [{ addresses: ["1.2.3.4", "5.6.7.8"] }, { addresses: ["2.2.3.4"] }] },
    changes: [{}, { endpoints: [{ addresses: ["1.2.3.5"], conditions: { ready: true } }] }],
  }),
  namespaced("networking.k8s.io/v1", "ingresses", "Ingress", {
    content: { spec: { defaultBackend: backend, rules: [{ host: "example.com", http }] } },
    changes: [{}, { spec: { defaultBackend: { service: { name: "other" } } } }],
    statuses: ["169.1.1.1", "169.1.1.2"].map((ip) => ({ loadBalancer: { ingress: [{ ip }] } })),
    statusAnnotates: true,
  }),
  clusterWide("networking.k8s.io/v1", "ingressclasses", "IngressClass", {
    content: { spec: { controller: "example.com/controller" } },
  }),
  clusterWide("networking.k8s.io/v1", "ipaddresses", "IPAddress", {
    names: ["192.168.1.3", "255.255.255.255", "fe80::42:1dff:fe84:f9e2"],
    content: { spec: { parentRef: { group: "mygroup", resource: "myresources", namespace: "foo", name: "bar" } } },
  }),
  clusterWide("networking.k8s.io/v1", "servicecidrs", "ServiceCIDR", {
    content: (name) => ({ spec: { cidrs: [`10.1${name.slice(-1)}.0.0/24`] } }),
    statuses: growing(condition),
  }),

  clusterWide("storage.k8s.io/v1", "csidrivers", "CSIDriver", {
    content: (name) => ({
      spec: {
        attachRequired: false,
        fsGroupPolicy: "ReadWriteOnceWithFSType",
        volumeLifecycleModes: name.endsWith("1") ? ["Persistent", "Ephemeral"] : ["Ephemeral"],
      },
    }),
  }),
  namespaced("storage.k8s.io/v1", "csistoragecapacities", "CSIStorageCapacity", { content: { storageClassName: "a" } }),
  // This is how Go clients serialize an unset list.
  clusterWide("storage.k8s.io/v1", "csinodes", "CSINode", { content: { spec: { drivers: null } } }),
  clusterWide("storage.k8s.io/v1", "storageclasses", "StorageClass", {
    content: { provisioner: "example.com/provisioner", volumeBindingMode: "WaitForFirstConsumer" },
  }),
  clusterWide("storage.k8s.io/v1", "volumeattachments", "VolumeAttachment", {
    content: {
      spec: { attacher: "e2e-test.storage.k8s.io", nodeName: "n", source: { persistentVolumeName: "pv" } },
      status: { attached: false },
    },
    statuses: [{ attached: true, attachmentMetadata: { a: "b" } }, { attached: false }],
  }),

  clusterWide("resource.k8s.io/v1", "deviceclasses", "DeviceClass", {
    content: { spec: { selectors: [{ cel: { expression: "true" } }] } },
    changes: [{ spec: { selectors: [{ cel: { expression: "false" } }] } }, {}],
    patchTypes,
  }),
  // An allocation is immutable.
  ...[allocated, { devices: {} }].map((allocation) =>
    namespaced("resource.k8s.io/v1", "resourceclaims", "ResourceClaim", {
      content: claim,
      statuses: [{ allocation }],
      patchTypes,
    }),
  ),
  namespaced("resource.k8s.io/v1", "resourceclaimtemplates", "ResourceClaimTemplate", {
    content: { spec: claim },
    patchTypes,
  }),
  clusterWide("resource.k8s.io/v1", "resourceslices", "ResourceSlice", {
    content: { spec: { driver: "dra.example.com", nodeName: "node", pool } },
    changes: [{ spec: { devices: [{ name: "device" }, { name: "other" }] } }, {}],
    patchTypes,
  }),
];
