// What happens to a pod whose machine is lost. The kubelet and the controller must agree on it.
// Whether a pod can run elsewhere (`mobilityOf`) is independent of whether it may run twice (`mayRunTwice`).
import {
  holdingOf,
  tolerates,
  type PersistentVolume,
  type Pod,
  type Taint,
  type Toleration,
} from "@triarch/apimachinery";

export type Mobility =
  /** It is replaced at once, and may run twice for a while. */
  | "replaced"
  /** It has an identity, a single-writer volume or a named ResourceClaim, and moves only after its node has stopped it. */
  | "fenced"
  /** Its data is on the machine. */
  | "local"
  /** It tolerates the loss for ever, or is the machine's own. */
  | "tolerant"
  /** Nothing would replace it. */
  | "unowned";

const unreachable: Taint = { key: "node.kubernetes.io/unreachable", effect: "NoExecute" };
const defaultTolerationSeconds = 300;
export const disruptionReason = "DeletionByNodeFailover";
/** With the value `in-place`, a node that loses its lease stops the pod even if that cannot move. */
export const fenceAnnotation = "triarch.dev/fence";
/** Every machine has these, and they hold none of a pod's data. Charts often mount them without `readOnly`. */
const systemPaths =
  /^\/(etc\/(localtime|timezone|ssl|pki)|usr\/share\/(zoneinfo|ca-certificates)|lib\/modules|proc|sys|(var\/)?run(?!\/(media|mnt)))(\/|$)/;

/** @param volumeOf by the `claimKey` of its claim. An unknown volume counts as a single writer's. */
export function mobilityOf(pod: Pod, volumeOf: (claim: string) => PersistentVolume | undefined): Mobility {
  const { metadata, spec } = pod;
  const owner = metadata?.ownerReferences?.find(({ controller }) => controller === true);
  const tolerations = (spec?.tolerations ?? []).filter((toleration) => tolerates([toleration], unreachable));
  const isForEver =
    tolerations.length > 0 && tolerations.every(({ tolerationSeconds }) => tolerationSeconds === undefined);
  if (isForEver || owner?.kind === "Node" || owner?.kind === "DaemonSet") return "tolerant";
  const volumes = claimsOf(pod).map((claim) => volumeOf(claim));
  if (
    writesToHostPath(pod) ||
    volumes.some((volume) => volume !== undefined && isOnMachine(volume, spec?.nodeName ?? ""))
  )
    return "local";
  if (owner === undefined) return "unowned";
  return mayRunTwice(pod, volumeOf) ? "replaced" : "fenced";
}

/** Whether or not it can move. @param volumeOf as for `mobilityOf` */
export function mayRunTwice(pod: Pod, volumeOf: (claim: string) => PersistentVolume | undefined): boolean {
  const owner = pod.metadata?.ownerReferences?.find(({ controller }) => controller === true);
  if (owner?.kind === "StatefulSet" || isFencedInPlace(pod) || namesResourceClaim(pod)) return false;
  return exclusiveClaims(pod, volumeOf).length === 0;
}

/** Its successor needs the same claim, which gets new devices only once this pod is gone. A template gives each its own. */
function namesResourceClaim({ spec }: Pod): boolean {
  return spec?.resourceClaims?.some(({ resourceClaimName }) => resourceClaimName !== undefined) === true;
}

export function isFencedInPlace({ metadata }: Pod): boolean {
  return metadata?.annotations?.[fenceAnnotation] === "in-place";
}

/**
 * The pod's claims that allow one writer, and that a pod on another node could mount.
 * @param volumeOf as for `mobilityOf`
 */
export function exclusiveClaims(
  pod: Pod,
  volumeOf: (claim: string) => PersistentVolume | undefined,
): readonly string[] {
  return claimsOf(pod).filter((claim) => {
    const volume = volumeOf(claim);
    // Without an affinity, the same path on another node may be the same shared mount.
    const isAnywhere = volume?.spec?.hostPath !== undefined && volume.spec.nodeAffinity === undefined;
    return (
      hasSingleWriter(volume) && (volume === undefined || isAnywhere || !isOnMachine(volume, pod.spec?.nodeName ?? ""))
    );
  });
}

/** The `claimKey` of each claim that the pod names. No other pod shares an ephemeral one. */
export function claimsOf({ metadata, spec }: Pod): readonly string[] {
  const names = (spec?.volumes ?? []).flatMap(({ persistentVolumeClaim }) => persistentVolumeClaim?.claimName ?? []);
  return names.map((name) => claimKey({ namespace: metadata?.namespace, name }));
}

/** Whether an edit of its tolerations or volumes, or a new owner, could make a pod fenced without its node's knowledge. */
export function mayBecomeFenced(pod: Pod): boolean {
  const { metadata, spec } = pod;
  const owner = metadata?.ownerReferences?.find(({ controller }) => controller === true);
  const hasClaims = spec?.volumes?.some(({ persistentVolumeClaim }) => persistentVolumeClaim !== undefined) === true;
  return owner === undefined || owner.kind === "StatefulSet" || hasClaims || namesResourceClaim(pod);
}

/** The controller has begun to delete it. Unlike the phase, a late status of the kubelet does not undo this. */
export function isTakenAway({ status }: Pod): boolean {
  return status?.conditions?.some(({ reason }) => reason === disruptionReason) === true;
}

export function claimKey({
  namespace = "",
  name = "",
}: {
  readonly namespace?: string | undefined;
  readonly name?: string | undefined;
}): string {
  return `${namespace}/${name}`;
}

/**
 * Whether the API server added the pod's toleration of an unreachable node.
 * @param template the tolerations that the pod's controller asks for, if they are known
 */
export function hasDefaultToleration(pod: Pod, template: readonly Toleration[] = []): boolean {
  const isDefault = ({ key, operator, effect, tolerationSeconds }: Toleration): boolean =>
    key === unreachable.key &&
    operator === "Exists" &&
    effect === "NoExecute" &&
    Number(tolerationSeconds) === defaultTolerationSeconds;
  const tolerations = (pod.spec?.tolerations ?? []).filter((toleration) => tolerates([toleration], unreachable));
  return !tolerates(template, unreachable) && tolerations.every(isDefault);
}

/** A path that is only mounted read-only holds none of the pod's data. */
function writesToHostPath({ spec }: Pod): boolean {
  const containers = [...(spec?.initContainers ?? []), ...(spec?.containers ?? [])];
  const mounts = containers.flatMap(({ volumeMounts = [] }) => volumeMounts);
  return (spec?.volumes ?? []).some(({ name, hostPath }) => {
    if (hostPath === undefined || hostPath.type === "Socket" || systemPaths.test(hostPath.path)) return false;
    const own = mounts.filter((mount) => mount.name === name);
    return own.length === 0 || own.some(({ readOnly }) => readOnly !== true);
  });
}

/** The CSI drivers of local disks tie a volume to its node by name. One whose standby takes over by itself is not tied. */
export function isOnMachine(volume: PersistentVolume, nodeName: string): boolean {
  const { spec } = volume;
  if (holdingOf(volume)?.promoteWithinMs !== undefined) return false;
  if (spec?.hostPath !== undefined || spec?.local !== undefined) return true;
  const terms = spec?.nodeAffinity?.required?.nodeSelectorTerms ?? [];
  const requirements = terms.flatMap(({ matchExpressions = [], matchFields = [] }) => [
    ...matchExpressions,
    ...matchFields,
  ]);
  return (
    terms.length === 1 &&
    requirements.some(({ operator, values = [] }) => operator === "In" && values.length === 1 && values[0] === nodeName)
  );
}

/** An unknown volume counts as a single writer's. */
export function hasSingleWriter(volume: PersistentVolume | undefined): boolean {
  const modes = volume?.spec?.accessModes ?? [];
  return !modes.includes("ReadWriteMany") && !(modes.length > 0 && modes.every((mode) => mode === "ReadOnlyMany"));
}
