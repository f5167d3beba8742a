// Finds a claim, its volume and its node by the name that an operator has typed.
import {
  isReservedFor,
  localPathNode,
  type Node,
  type PersistentVolume,
  type PersistentVolumeClaim,
} from "@triarch/apimachinery";
import { resourceRefs, type KubeClient } from "@triarch/client";
import { ignoreNotFound, readVolumeAndNode } from "@triarch/recovery";
import { OperationError, usageError } from "@triarch/reporting";

export interface ClaimName {
  readonly namespace: string;
  readonly name: string;
  /** `NAMESPACE/NAME` */
  readonly key: string;
}

export interface FoundClaim {
  readonly name: ClaimName;
  readonly claim: PersistentVolumeClaim | undefined;
  /** Undefined unless the claim is bound to it. */
  readonly volume: PersistentVolume | undefined;
  readonly node: Node | undefined;
}

/** As kubectl prints it with `-o name`. */
const kindPrefix = /^(?:pvc|persistentvolumeclaims?)\/(?=.*\/)/;
const label = "[a-z0-9](?:[a-z0-9-]*[a-z0-9])?";
const namespacePattern = new RegExp(`^(?=.{1,63}$)${label}$`);
const namePattern = new RegExp(`^(?=.{1,253}$)${label}(?:\\.${label})*$`);

/** @throws OperationError "usage" */
export function parseClaimName(typed: string): ClaimName {
  const name = claimNameOf(typed, undefined);
  if (name !== undefined) return name;
  const hasPath = /\/.+\/./.test(typed.trim().replace(kindPrefix, ""));
  const remedy = hasPath ? "pass a path in the volume with --path" : "`triarch volume list` shows the claims";
  throw usageError(`${JSON.stringify(typed)} is not NAMESPACE/CLAIM`, remedy);
}

/** @param defaultNamespace of a name without one. @throws OperationError "usage" */
export function parseNewClaimName(typed: string, defaultNamespace: string): ClaimName {
  const name = claimNameOf(typed, defaultNamespace);
  if (name !== undefined) return name;
  throw usageError(
    `${JSON.stringify(typed)} is not a valid name for a claim`,
    "write NAME or NAMESPACE/NAME, with lowercase letters, digits and hyphens",
  );
}

function claimNameOf(typed: string, defaultNamespace: string | undefined): ClaimName | undefined {
  const parts = typed.trim().replace(kindPrefix, "").replace(/\/$/, "").split("/");
  const [namespace = "", name = "", ...rest] = parts.length === 1 ? [defaultNamespace, ...parts] : parts;
  const isValid = namespacePattern.test(namespace) && namePattern.test(name) && rest.length === 0;
  return isValid ? { namespace, name, key: `${namespace}/${name}` } : undefined;
}

/** A claim, or a PersistentVolume, whose name has no namespace. @throws OperationError "usage" */
export function parseOwnerName(typed: string): ClaimName {
  const name = typed.trim();
  return namePattern.test(name) ? { namespace: "", name, key: name } : parseClaimName(typed);
}

/** A namespace, or one claim. @throws OperationError "usage" */
export function parseClaimSelection(typed: string): { readonly namespace: string; readonly claim?: ClaimName } {
  const namespace = typed.trim().replace(/\/$/, "");
  if (namespacePattern.test(namespace)) return { namespace };
  const claim = parseClaimName(typed);
  return { namespace: claim.namespace, claim };
}

/** @throws OperationError "notFound" */
export async function requireNamespace(client: Pick<KubeClient, "get">, name: string, remedy: string): Promise<void> {
  if ((await client.get(resourceRefs.namespaces, { name }).catch(ignoreNotFound)) === undefined)
    throw new OperationError("notFound", `there is no namespace ${name}`, { remedy });
}

export async function findClaim(client: Pick<KubeClient, "get">, name: ClaimName): Promise<FoundClaim> {
  const claim = await client
    .get<PersistentVolumeClaim>(resourceRefs.persistentVolumeClaims, { namespace: name.namespace, name: name.name })
    .catch(ignoreNotFound);
  const unbound = { name, claim, volume: undefined, node: undefined };
  if (!claim?.spec?.volumeName) return unbound;
  const { volume, node } = await readVolumeAndNode(client, claim.spec.volumeName);
  // A tenant can name any volume in a claim. Only the volume's own reference proves that they are bound.
  return volume !== undefined && isReservedFor(volume, claim) ? { name, claim, volume, node } : unbound;
}

/** @throws OperationError unless the claim is bound to a local-path volume */
export function requireLocalVolume({ name, claim, volume, node }: FoundClaim) {
  const remedy = `see \`kubectl -n ${name.namespace} get pvc\``;
  if (claim === undefined) throw new OperationError("notFound", `there is no claim ${name.key}`, { remedy });
  if (volume === undefined)
    throw new OperationError("rejected", `claim ${name.key} is not bound to a volume`, { remedy });
  const nodeName = localPathNode(volume);
  if (nodeName !== undefined) return { volume, nodeName, node };
  throw new OperationError("rejected", `claim ${name.key} has no local-path volume`, {
    remedy: "use the tools of its storage driver, or Velero (docs/guides/velero.md)",
  });
}
