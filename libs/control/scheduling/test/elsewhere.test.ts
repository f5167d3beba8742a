import t from "tap";
import type { Node, PersistentVolume, Pod, PodSpec } from "@triarch/apimachinery";
import { canRunElsewhere } from "../src/index.ts";

const hostname = "kubernetes.io/hostname";
const nodeOf = (name: string): Node => ({
  metadata: {
    name,
    labels: { [hostname]: `${name}-host`, "csi.example.com/node": name, gpu: "yes", zone: `zone-${name}` },
  },
});
const among = (key: string, ...values: string[]) => ({
  nodeSelectorTerms: [
    { [key === "metadata.name" ? "matchFields" : "matchExpressions"]: [{ key, operator: "In", values }] },
  ],
});
const requiring = (key: string, ...values: string[]): Partial<PodSpec> => ({
  affinity: { nodeAffinity: { requiredDuringSchedulingIgnoredDuringExecution: among(key, ...values) } },
});
const volumeOn = (key: string, value: string): PersistentVolume => ({
  spec: { nodeAffinity: { required: among(key, value) } },
});

function moves(
  spec: Partial<PodSpec>,
  facts: { volumes?: PersistentVolume[]; nodeName?: string; status?: Pod["status"] } = {},
) {
  const { volumes = [], nodeName, status = { phase: "Running" } } = facts;
  const pod = { spec: { containers: [], nodeName: "a", ...spec }, status };
  const template = nodeName === undefined ? undefined : { containers: [], nodeName };
  return canRunElsewhere(pod, { node: nodeOf("a"), allNodes: () => ["a", "b"].map(nodeOf), volumes, template });
}

t.test("a pod is tied to its node by whatever names only that node", async (t) => {
  t.notOk(moves({}, { nodeName: "a" }));
  t.notOk(moves({}, { status: { phase: "Pending" } }), "an operator has created it with that nodeName");
  t.notOk(moves({ nodeSelector: { [hostname]: "a-host" } }));
  t.notOk(moves(requiring("metadata.name", "a")));
  t.notOk(moves(requiring(hostname, "a-host", "deleted-host")));
  t.notOk(moves({}, { volumes: [volumeOn("csi.example.com/node", "a")] }));
});

t.test("any other can run elsewhere, also if no such node exists yet", async (t) => {
  t.ok(moves({}));
  t.ok(moves({}, { nodeName: "b" }), "its template names another node now");
  t.ok(moves(requiring(hostname, "a-host", "b-host")));
  t.ok(moves({ nodeSelector: { gpu: "yes" } }));
  t.ok(moves({}, { volumes: [volumeOn("zone", "zone-a")] }));
  t.ok(moves({ nodeSelector: { removed: "label" } }));
});
