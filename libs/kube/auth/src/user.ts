/** An authenticated user. Names and groups are Kubernetes' own (`system:masters`, `system:node:NAME`). */
export interface UserInfo {
  readonly name: string;
  /** Empty when the credential carries none. */
  readonly uid: string;
  readonly groups: readonly string[];
  /** Additional attributes of the credential, as shown in Kubernetes' review objects. */
  readonly extra?: Readonly<Record<string, readonly string[]>>;
}

const anonymousName = "system:anonymous";
export const authenticatedGroup = "system:authenticated";
export const unauthenticatedGroup = "system:unauthenticated";
/** Members may do everything. No rule can revoke that, so a cluster can always be repaired. */
export const administratorsGroup = "system:masters";
export const nodesGroup = "system:nodes";
export const serviceAccountsGroup = "system:serviceaccounts";
const nodeUserPrefix = "system:node:";

export const anonymousUser: UserInfo = { name: anonymousName, uid: "", groups: [unauthenticatedGroup] };

/** Returns the user name of a service account. */
export function serviceAccountUserName(namespace: string, name: string): string {
  return `system:serviceaccount:${namespace}:${name}`;
}

/** Returns the node name of a kubelet's identity, or undefined if the user is not a kubelet. */
export function nodeNameOf(user: UserInfo): string | undefined {
  if (!user.groups.includes(nodesGroup) || !user.name.startsWith(nodeUserPrefix)) return undefined;
  const name = user.name.slice(nodeUserPrefix.length);
  return name === "" ? undefined : name;
}
