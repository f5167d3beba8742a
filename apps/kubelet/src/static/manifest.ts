// Turns a manifest file into a static pod, and a static pod into its mirror.
import { hash } from "node:crypto";
import { parseDocument } from "yaml";
import { dns1123Label, dns1123Subdomain, podRequests, type Node, type Pod } from "@triarch/apimachinery";
import { decodeText } from "@triarch/base";
import { findRepeatedKey, lineAt, pastingProblem } from "@triarch/config-file";
import { rejectUnsupported } from "../admission/unsupported-fields.ts";
import { allContainers, configAnnotations, uidOf } from "../model/pod-containers.ts";
import { projectionsOf } from "../volumes/projected-files.ts";

/**
 * The uid is a hash of the content, so a changed manifest is a new pod.
 * @throws Error naming what is wrong with the manifest
 */
export function staticPod(file: Uint8Array, nodeName: string): Pod {
  const manifest = parseManifest(decodeText(file));
  const { apiVersion, kind, metadata = {}, spec } = manifest ?? {};
  if (apiVersion !== "v1" || kind !== "Pod") throw new Error("it must hold one object with apiVersion v1 and kind Pod");
  if (!Array.isArray(spec?.containers) || spec.containers.length === 0) throw new Error("spec.containers is required");
  const { name = "", namespace = "default", labels = {}, annotations } = metadata;
  const uid = hash("md5", JSON.stringify([nodeName, name, namespace, labels, annotations, spec]));
  const own = { [configAnnotations.source]: "file", [configAnnotations.hash]: uid };
  const pod: Pod = {
    apiVersion,
    kind,
    metadata: { name: `${name}-${nodeName}`, namespace, uid, labels, annotations: { ...annotations, ...own } },
    spec: {
      ...spec,
      nodeName,
      tolerations: [...(spec.tolerations ?? []), { operator: "Exists", effect: "NoExecute" }],
    },
  };
  validate(pod, name);
  return pod;
}

function parseManifest(text: string): Pod | null {
  const document = parseDocument(text, { version: "1.1", logLevel: "error", uniqueKeys: false });
  const [error] = document.errors;
  if (error !== undefined) throw new Error(pastingProblem(text) ?? error.message, { cause: error });
  const repeated = findRepeatedKey(document);
  if (repeated !== undefined) throw new Error(`the key at line ${lineAt(text, repeated)} is repeated; keep one`);
  return document.toJS({ reviver: quantitiesAsStrings }) as Pod | null;
}

export function mirrorPod(pod: Pod, node: Node): Pod {
  const { name = "", namespace = "", labels = {}, annotations } = pod.metadata ?? {};
  const owner = { apiVersion: "v1", kind: "Node", name: node.metadata?.name ?? "", uid: node.metadata?.uid ?? "" };
  return {
    ...pod,
    metadata: {
      name,
      namespace,
      labels,
      annotations: { ...annotations, [configAnnotations.mirror]: uidOf(pod) },
      ownerReferences: [{ ...owner, controller: true }],
    },
  };
}

/** YAML reads `cpu: 1` as a number, and an empty value as null. */
function quantitiesAsStrings(key: unknown, value: unknown): unknown {
  if (key !== "requests" && key !== "limits") return value ?? undefined;
  return Object.fromEntries(Object.entries(value ?? {}).map(([name, quantity]) => [name, String(quantity)]));
}

function validate(pod: Pod, name: string): void {
  // What depends on the runtime is checked when the pod starts.
  rejectUnsupported(pod, { features: { userNamespaces: true } });
  podRequests(pod);
  const containers = allContainers(pod).map(({ container }) => container);
  const { volumes = [], serviceAccountName, imagePullSecrets = [], resourceClaims = [] } = pod.spec ?? {};
  const check = (field: string, value: unknown, rule = dns1123Label): void => {
    const [problem] = typeof value === "string" && value !== "" ? rule(value) : ["a string is required"];
    if (problem !== undefined) throw new Error(`${field}: ${problem}`);
  };
  check("metadata.name", name, dns1123Subdomain);
  check("metadata.namespace", pod.metadata?.namespace);
  for (const volume of volumes) check("volume name", volume.name);
  for (const container of containers) {
    check("container name", container.name);
    check(`image of container ${container.name}`, container.image, () => []);
  }
  if (new Set(containers.map((container) => container.name)).size < containers.length) {
    throw new Error("container names must be unique");
  }
  const references = [
    serviceAccountName,
    ...imagePullSecrets,
    ...resourceClaims,
    ...containers.flatMap(({ resources }) => resources?.claims ?? []),
    ...volumes.map((volume) => volume.persistentVolumeClaim ?? volume.ephemeral ?? volume.csi),
    ...volumes.flatMap(projectionsOf).map((source) => source.configMap ?? source.secret ?? source.serviceAccountToken),
    ...volumes.flatMap(projectionsOf).map((source) => source.clusterTrustBundle ?? source.podCertificate),
    ...containers.flatMap(({ envFrom = [] }) => envFrom),
    ...containers.flatMap(({ env = [] }) =>
      env.map(({ valueFrom }) => valueFrom?.configMapKeyRef ?? valueFrom?.secretKeyRef),
    ),
  ];
  if (references.some((reference) => reference !== undefined)) {
    throw new Error(
      "a static pod cannot use a service account, Secret, ConfigMap, trust bundle, pod certificate, claim or CSI volume; use hostPath or env",
    );
  }
}
