// Labels tie a sandbox or a container to its cluster, node and pod. Annotations hold what CRI does not report back.
import type { PodIdentity } from "@triarch/cri";

export interface NodeLabels {
  readonly clusterId: string;
  readonly nodeName: string;
}

type Labels = Readonly<Record<string, string>>;

/** The names under io.kubernetes are those that CRI-O, crictl and monitoring agents read. */
export const labelNames = {
  cluster: "triarch.dev/cluster",
  node: "triarch.dev/node",
  podUid: "io.kubernetes.pod.uid",
  podName: "io.kubernetes.pod.name",
  podNamespace: "io.kubernetes.pod.namespace",
  container: "io.kubernetes.container.name",
} as const;

export const annotationNames = {
  /** The `SandboxConfig` as JSON, without the pod's annotations. CRI needs it again for each container. */
  sandboxConfig: "triarch.dev/sandbox-config",
  image: "triarch.dev/image",
  annotation: "triarch.dev/annotation",
  stopSignal: "triarch.dev/stop-signal",
  tty: "triarch.dev/tty",
} as const;

export function nodeLabels({ clusterId, nodeName }: NodeLabels): Labels {
  return { [labelNames.cluster]: clusterId, [labelNames.node]: nodeName };
}

export function podLabels(node: NodeLabels, { uid, name, namespace }: PodIdentity): Labels {
  return {
    ...nodeLabels(node),
    [labelNames.podUid]: uid,
    [labelNames.podName]: name,
    [labelNames.podNamespace]: namespace,
  };
}

export function podOf(labels: Labels): PodIdentity {
  return {
    uid: labels[labelNames.podUid] ?? "",
    namespace: labels[labelNames.podNamespace] ?? "",
    name: labels[labelNames.podName] ?? "",
  };
}
