// The nodes and pod templates of the scheduler benchmarks.
import type { Node, Pod } from "@triarch/apimachinery";

const hostname = "kubernetes.io/hostname";
const zone = "topology.kubernetes.io/zone";

/** A node in one of ten zones. */
export function benchNode(index: number): Node {
  const name = `node-${index}`;
  const capacity = { cpu: "32", memory: "128Gi", pods: "110" };
  return {
    metadata: { name, labels: { [hostname]: name, [zone]: `zone-${index % 10}` } },
    status: { capacity, allocatable: capacity },
  };
}

/** A constrained template is spread over the zones, with at most one pod per node. */
export function benchTemplate(index: number, isConstrained: boolean): Required<Pick<Pod, "metadata" | "spec">> {
  const labels = { app: `${isConstrained ? "spread" : "plain"}-${index}` };
  const labelSelector = { matchLabels: labels };
  return {
    metadata: { labels },
    spec: {
      containers: [
        { name: "c", image: "pause:1", resources: { requests: { cpu: `${100 + index}m`, memory: "128Mi" } } },
      ],
      // The nodes have no kubelet, so they carry the not-ready taint.
      tolerations: [{ operator: "Exists" }],
      ...(isConstrained && {
        topologySpreadConstraints: [
          { maxSkew: 1, topologyKey: zone, whenUnsatisfiable: "DoNotSchedule", labelSelector },
        ],
        affinity: {
          podAntiAffinity: {
            requiredDuringSchedulingIgnoredDuringExecution: [{ topologyKey: hostname, labelSelector }],
          },
        },
      }),
    },
  };
}
