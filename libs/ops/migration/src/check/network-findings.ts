// Services that lose their addresses, ports or pods, and providers of the pod network.
import {
  type DaemonSet,
  enableLbLabel,
  isBalancerNode,
  lbPoolLabel,
  type Node,
  selectsBalancerNodes,
  type Service,
  typed,
  wantedLbPool,
} from "@triarch/apimachinery";
import { setting, type Settings } from "@triarch/plans";
import { ignoredAnnotationNotices } from "@triarch/reconcile";
import { metadataOf, type SourceObject } from "../source-object.ts";
import { needsChange, type Remark, unchanged } from "./findings.ts";
import { type Inventory, typeOf } from "./inventory.ts";

/** These add themselves to another provider's configuration. */
const chainedPlugin = /istio|linkerd|multus|whereabouts|kuma|consul/;
/** The default of the controller manager's `reserved-node-ports`. */
const sshPort = 22;

/** The DaemonSets that stay, and install a pod network. */
export function thirdPartyNetworks(inventory: Inventory): readonly SourceObject[] {
  return inventory.all("DaemonSet.apps").filter((source) => isNetwork(source) && inventory.after(source) !== undefined);
}

function isNetwork(source: SourceObject): boolean {
  if (typeOf(source) !== "DaemonSet.apps" || chainedPlugin.test(source.name)) return false;
  const { hostNetwork = false, volumes = [] } = typed<DaemonSet>(source.object).spec?.template.spec ?? {};
  // Weave mounts all of /etc.
  const installs = volumes.some(
    ({ name, hostPath }) => name === "cni-conf" || /\/cni\/net\.d\/?$/.test(hostPath?.path ?? ""),
  );
  return hostNetwork && installs;
}

export function networkRemarks(source: SourceObject, settings: Settings): Remark[] {
  if (!isNetwork(source) || settings["pod-routing"] !== "none") return [];
  return [
    unchanged(
      "it stays the pod network, so every host needs `kubelet-arg: [cni-conf-dir=/etc/cni/net.d]`, beside `pod-routing: none`",
    ),
  ];
}

export function serviceRemarks(
  source: SourceObject,
  inventory: Inventory,
  { settings, controlPlanePorts }: { readonly settings: Settings; readonly controlPlanePorts: readonly number[] },
): Remark[] {
  const service = typed<Service>(inventory.after(source) ?? source.object);
  return [
    ...[...ignoredAnnotationNotices(service)].map(({ message }) => needsChange(message)),
    ...balancerRemarks(service, setting(settings, "load-balancer-pool"), controlPlanePorts),
    ...nodeLabelRemarks(service, inventory, setting(settings, "load-balancer-pool")),
    ...selectorRemarks(source, inventory),
  ];
}

function balancerRemarks({ spec = {}, status }: Service, pool: string, controlPlanePorts: readonly number[]): Remark[] {
  if (spec.type !== "LoadBalancer") return [];
  if (spec.loadBalancerClass !== undefined || (status?.loadBalancer?.ingress ?? []).length > 0)
    return [unchanged("it keeps its address as long as the program that gave it one serves the new nodes")];
  if (pool !== "nodes") return [unchanged("it has no address, and gets one if you set `load-balancer-pool`")];
  const reserved = (spec.ports ?? []).filter(
    ({ port, protocol = "TCP" }) => protocol === "TCP" && (port === sshPort || controlPlanePorts.includes(port)),
  );
  return [
    ...reserved.map(({ port }) =>
      needsChange(
        `the nodes keep their port ${port} for themselves; choose another, or add a range to \`load-balancer-pool\``,
      ),
    ),
    unchanged("it gets the new nodes' addresses from `load-balancer-pool: nodes`"),
  ];
}

/** ServiceLB's labels restrict only the nodes' own addresses. */
function nodeLabelRemarks(service: Service, inventory: Inventory, pool: string): Remark[] {
  const { spec, status } = service;
  const isForeign = spec?.loadBalancerClass !== undefined || (status?.loadBalancer?.ingress ?? []).length > 0;
  if (spec?.type !== "LoadBalancer" || isForeign || ["", "none"].includes(pool)) return [];
  const nodes = inventory.all("Node").map(({ object }) => typed<Node>(object));
  if (!selectsBalancerNodes(nodes)) return [];
  const lbPool = wantedLbPool(service, true);
  const labels = `${enableLbLabel}=true${lbPool === "" ? "" : ` and ${lbPoolLabel}=${lbPool}`}`;
  if (pool !== "nodes")
    return [
      needsChange(
        `it is limited to the nodes with ${labels}, and a range or the virtual IP is not; set \`load-balancer-pool: nodes\``,
      ),
    ];
  const remedy = nodes.some((node) => isBalancerNode(node, lbPool, true))
    ? "label a host with a new name before you delete the old Nodes"
    : "there is none";
  return [unchanged(`only the nodes with ${labels} serve it; ${remedy}`)];
}

/** Monitoring charts create such Services for CoreDNS, kube-proxy and the control plane. */
function selectorRemarks({ namespace, object }: SourceObject, inventory: Inventory): Remark[] {
  const selector = Object.entries(typed<Service>(object).spec?.selector ?? {});
  if (namespace !== "kube-system" || selector.length === 0) return [];
  const selected = inventory
    .all("Pod")
    .filter(
      (pod) => pod.namespace === namespace && selector.every(([key, value]) => metadataOf(pod).labels?.[key] === value),
    );
  const components = selected.map((pod) => inventory.componentOf(pod));
  if (components.length === 0 || components.includes(undefined)) return [];
  return [
    needsChange(`it selects only pods that the move removes (${components[0]}), so it has no endpoints; delete it`),
  ];
}
