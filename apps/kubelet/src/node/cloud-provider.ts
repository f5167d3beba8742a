// The kubelet's part with an external cloud controller manager, which initializes a Node and then owns its addresses. Pure.
import { cloudTaintKey, providedIpAnnotation, type Node, type NodeAddress, type Taint } from "@triarch/apimachinery";

export interface CloudOptions {
  readonly cloudProvider?: "external" | undefined;
  /** The machine's id in its cloud. Absent: the cloud controller manager finds it. */
  readonly providerId?: string | undefined;
}

/** The taints of a new Node. An operator may have given the cloud's taint too, and the API rejects a duplicate. */
export function withCloudTaint(taints: readonly Taint[], { cloudProvider }: CloudOptions): readonly Taint[] {
  if (cloudProvider === undefined) return taints;
  const others = taints.filter(({ key }) => key !== cloudTaintKey);
  return [...others, { key: cloudTaintKey, value: "true", effect: "NoSchedule" }];
}

/**
 * The stored addresses, if they are the cloud's to change. The kubelet writes its own only on a Node that has none, and
 * once when its address has changed, because the other hosts cannot reach it until the cloud's next update.
 */
export function cloudAddresses(
  stored: Node | undefined,
  { cloudProvider, nodeIp }: CloudOptions & { readonly nodeIp: string },
): readonly NodeAddress[] | undefined {
  const addresses = stored?.status?.addresses ?? [];
  if (cloudProvider === undefined || addresses.length === 0) return undefined;
  const isAnnounced = stored?.metadata?.annotations?.[providedIpAnnotation] === nodeIp;
  return isAnnounced || addresses.some(({ address }) => address === nodeIp) ? addresses : undefined;
}

/** What these options cannot change on a Node that was registered without them. */
export function registrationProblem({ spec }: Node, { cloudProvider, providerId }: CloudOptions): string | undefined {
  const storedId = spec?.providerID ?? "";
  if (providerId !== undefined && storedId !== "" && storedId !== providerId)
    return `--provider-id is ${providerId}, but the Node has ${storedId}, which cannot change; delete the Node and join again`;
  const isTainted = spec?.taints?.some(({ key }) => key === cloudTaintKey) === true;
  if (cloudProvider === undefined || storedId !== "" || isTainted) return undefined;
  return `the cloud controller manager initializes only tainted Nodes; give this one the taint ${cloudTaintKey}=true:NoSchedule`;
}
