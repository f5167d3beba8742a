// What a cluster's own objects say about its configuration.
import { type ConfigMap, type Node, type Pod, type ServiceCIDR, typed } from "@triarch/apimachinery";
import { flagsByName } from "@triarch/plans";
import type { Inventory } from "../check/inventory.ts";
import { thirdPartyNetworks } from "../check/network-findings.ts";
import { labelOf, metadataOf, type SourceObject } from "../source-object.ts";
import { componentOutcomes } from "./component-flags.ts";
import { isOff, type K3sFlags, k3sFlagsOfArguments } from "./k3s-config.ts";
import { thirdPartyOutcomes } from "./k3s-flags.ts";
import { isRestrictingFlag } from "./old-behaviour.ts";
import { note, type Outcome, set, settingsOf } from "./outcomes.ts";

const argumentsAnnotation = "k3s.io/node-args";
const flannelBackendAnnotation = "flannel.alpha.coreos.com/backend-type";

export function isK3s(inventory: Inventory): boolean {
  if (inventory.version?.includes("+k3s") === true) return true;
  const runsK3s = (node: SourceObject): boolean =>
    argumentsOf(node).length > 0 || typed<Node>(node.object).status?.nodeInfo?.kubeletVersion.includes("+k3s") === true;
  return inventory.all("Addon.k3s.cattle.io").length > 0 || inventory.all("Node").some(runsK3s);
}

/** Those of the first server that runs the API, which include its files'. Undefined if the cluster is not k3s. */
export function k3sFlagsOfNodes(
  inventory: Inventory,
): { readonly node?: string; readonly flags: K3sFlags } | undefined {
  if (!isK3s(inventory)) return undefined;
  const servers = inventory
    .all("Node")
    .filter((node) => argumentsOf(node)[0] === "server")
    .filter((node) => isOff(k3sFlagsOfArguments(argumentsOf(node)).get("disable-apiserver")));
  const [first] = servers.toSorted((left, right) => (left.name < right.name ? -1 : 1));
  return first === undefined
    ? { flags: new Map() }
    : { node: first.name, flags: k3sFlagsOfArguments(argumentsOf(first)) };
}

function argumentsOf(node: SourceObject): readonly string[] {
  try {
    const parsed: unknown = JSON.parse(metadataOf(node).annotations?.[argumentsAnnotation] ?? "[]");
    return Array.isArray(parsed) ? parsed.filter((word) => typeof word === "string") : [];
  } catch {
    // A node writes its own annotations, and one that is malformed says nothing.
    return [];
  }
}

/** The YAML documents that kubeadm keeps in kube-system. Empty if the cluster is not kubeadm's. */
export function kubeadmConfigMaps(inventory: Inventory): { readonly file: string; readonly text: string }[] {
  const keys = { "kubeadm-config": "ClusterConfiguration", "kubelet-config": "kubelet", "kube-proxy": "config.conf" };
  if (inventory.find("ConfigMap", "kubeadm-config", "kube-system") === undefined) return [];
  return Object.entries(keys).flatMap(([name, key]) => {
    const text = inventory.get<ConfigMap>("ConfigMap", name, "kube-system")?.data?.[key];
    return text === undefined ? [] : { file: `ConfigMap kube-system/${name}`, text };
  });
}

/** Corrects a translation by what runs in the cluster, and by what the restore removes. */
export function clusterOutcomes(inventory: Inventory, translated: readonly Outcome[]): Outcome[] {
  const settings = settingsOf(translated);
  const ranges = inventory.get<ServiceCIDR>("ServiceCIDR.networking.k8s.io", "kubernetes")?.spec?.cidrs ?? [];
  const [provider] = thirdPartyNetworks(inventory);
  const replacesFlannel = provider === undefined && inventory.removes("Flannel");
  const hasOwnFlannel = isK3s(inventory) && settings["pod-routing"] !== "none";
  const lacksPodRange = settings["cluster-cidr"] === undefined;
  return [
    ...translated.filter(({ key }) => !(replacesFlannel && key === "flannel-backend")),
    ...staticPodRestrictions(inventory),
    ...((replacesFlannel || hasOwnFlannel) && flannelEncrypts(inventory)
      ? [set("Flannel", "pod-routing", "wireguard")]
      : []),
    // The restore takes this range from the snapshot.
    set("ServiceCIDR kubernetes", "service-cidr", ranges.join()),
    ...(inventory.removes("ServiceLB") ? [set("ServiceLB", "load-balancer-pool", "nodes")] : []),
    ...(provider === undefined || hasOwnFlannel ? [] : thirdPartyOutcomes(labelOf(provider))),
    ...(lacksPodRange
      ? [note("cluster-cidr", "the pod range is unknown; set it if policies or routes name the old one")]
      : []),
  ];
}

/** Operators edit the API server's manifest, and kubeadm's ConfigMap does not record that. */
function staticPodRestrictions(inventory: Inventory): Outcome[] {
  const pods = inventory
    .all("Pod")
    .filter((pod) => pod.namespace === "kube-system" && inventory.componentOf(pod) === "static pods");
  return pods.flatMap((pod) => {
    const { command = [], args = [] } =
      typed<Pod>(pod.object).spec?.containers.find(({ name }) => name === "kube-apiserver") ?? {};
    const flags = [...command, ...args].filter((flag) => [...flagsByName([flag]).keys()].some(isRestrictingFlag));
    return componentOutcomes(labelOf(pod), "apiserver", flags);
  });
}

/** Its daemon records the backend on every Node. */
function flannelEncrypts(inventory: Inventory): boolean {
  const backends = inventory.all("Node").map((node) => metadataOf(node).annotations?.[flannelBackendAnnotation]);
  return backends.some((backend) => backend === "wireguard" || backend === "ipsec");
}
