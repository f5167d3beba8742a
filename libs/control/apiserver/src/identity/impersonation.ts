// Authorizes impersonation. The first of two methods that succeeds is used:
// - Constrained: `impersonate:MODE` on the target user and `impersonate-on:MODE:VERB` on the requested action. MODE is
//   associated-node, arbitrary-node, serviceaccount or user-info, depending on the target.
// - Plain: `impersonate` on users, serviceaccounts, groups, uids and userextras, for any action.
// If both fail, the first denial is returned. Source: KEP 5284, on by default since 1.36.
import { dns1123Label, dns1123Subdomain, httpPath, StatusError } from "@triarch/apimachinery";
import {
  anonymousUser,
  authenticatedGroup,
  type Authorizer,
  administratorsGroup,
  nodesGroup,
  type RequestAttributes,
  unauthenticatedGroup,
  type UserInfo,
} from "@triarch/auth";
import { forbiddenStatus } from "./rejection.ts";

type Allows = Pick<Authorizer, "allows">;

interface Mode {
  /** Empty for plain impersonation. */
  readonly name: string;
  readonly fits: (wanted: UserInfo, requestor: UserInfo) => boolean;
}

const identityGroup = "authentication.k8s.io";
const nodeNameKey = "authentication.kubernetes.io/node-name";
/** With at least this many groups or values, the wildcard permission (`*`) is checked first. */
const manyChecks = 4;

const modes: readonly Mode[] = [
  { name: "associated-node", fits: isOwnNode },
  { name: "arbitrary-node", fits: (wanted) => isNameOnly(wanted) && nodeOf(wanted.name) !== undefined },
  { name: "serviceaccount", fits: (wanted) => isNameOnly(wanted) && accountOf(wanted.name) !== undefined },
  {
    name: "user-info",
    fits: ({ name }) => nodeOf(name) === undefined && accountOf(name) === undefined,
  },
  { name: "", fits: () => true },
];

/**
 * @param wanted the user that the headers name
 * @param attributes the action to perform as that user
 * @returns the user for the rest of the request, with implied groups added
 * @throws StatusError 403
 */
export function impersonate(
  authorizer: Allows,
  requestor: UserInfo,
  wanted: UserInfo,
  attributes: RequestAttributes,
): UserInfo {
  let first: StatusError | undefined;
  for (const mode of modes) {
    if (!mode.fits(wanted, requestor)) continue;
    const denial = firstDenial(checksOf(mode, wanted, attributes), authorizer, requestor);
    if (denial === undefined) return withGroups(wanted, mode);
    first ??= denial;
  }
  throw first ?? new StatusError(forbiddenStatus(requestor, attributes));
}

/** One of the permissions that are checked in order. `never` is a reason to deny it regardless of the rules. */
interface Check {
  readonly attributes: RequestAttributes;
  readonly never?: string;
  /** A wildcard permission. If it is allowed, `attributes` need not be checked. */
  readonly instead?: RequestAttributes;
}

function firstDenial(checks: Iterable<Check>, authorizer: Allows, requestor: UserInfo): StatusError | undefined {
  for (const { attributes, never, instead } of checks) {
    if (never !== undefined) return new StatusError(forbiddenStatus(requestor, attributes, never));
    if (instead !== undefined && authorizer.allows(requestor, instead)) continue;
    if (!authorizer.allows(requestor, attributes)) return new StatusError(forbiddenStatus(requestor, attributes));
  }
  return undefined;
}

function* checksOf({ name: mode }: Mode, wanted: UserInfo, attributes: RequestAttributes): Generator<Check> {
  const isPlain = mode === "";
  const verb = isPlain ? "impersonate" : `impersonate:${mode}`;
  const userGroup = isPlain ? "" : identityGroup;
  if (!isPlain) yield { attributes: { ...attributes, verb: `impersonate-on:${mode}:${attributes.verb}` } };
  yield { attributes: userAttributes(wanted.name, verb, userGroup, mode) };
  if (wanted.uid !== "") yield { attributes: part(verb, identityGroup, "uids", wanted.uid) };
  const group = (name: string): RequestAttributes => part(verb, userGroup, "groups", name);
  const many = !isPlain && wanted.groups.length >= manyChecks ? { instead: group("*") } : {};
  if (!isPlain && wanted.groups.includes("")) {
    yield { attributes: group(""), never: "impersonating the empty string group is not allowed" };
  }
  if (!isPlain && wanted.groups.includes(administratorsGroup)) {
    yield {
      attributes: group(administratorsGroup),
      never: `impersonating the ${administratorsGroup} group is not allowed`,
    };
  }
  for (const name of wanted.groups) yield { attributes: group(name), ...many };
  yield* extraChecks(verb, isPlain, wanted.extra ?? {});
}

function* extraChecks(verb: string, isPlain: boolean, extra: NonNullable<UserInfo["extra"]>): Generator<Check> {
  const values = Object.entries(extra).flatMap(([key, all]) => all.map((value) => ({ key, value })));
  const of = (key: string, value: string): RequestAttributes => part(verb, identityGroup, "userextras", value, key);
  const many = !isPlain && values.length >= manyChecks ? { instead: of("*", "*") } : {};
  for (const { key, value } of values) {
    const wrong = isPlain ? undefined : wrongExtra(key, value);
    if (wrong !== undefined) yield { attributes: of("", ""), never: `${wrong} is not allowed` };
    yield { attributes: of(key, value), ...many };
  }
}

function wrongExtra(key: string, value: string): string | undefined {
  const slash = key.indexOf("/");
  const isDomainPath = slash > 0 && dns1123Subdomain(key.slice(0, slash)).length === 0;
  if (!isDomainPath || key.length === slash + 1 || httpPath(key.slice(slash + 1)).length > 0) {
    return `impersonating an invalid key in extra (${JSON.stringify(key)}, which is no domain-prefixed path)`;
  }
  return value === "" ? "impersonating the empty string value in extra" : undefined;
}

function userAttributes(name: string, verb: string, group: string, mode: string): RequestAttributes {
  const account = accountOf(name);
  if (account !== undefined) {
    return { ...part(verb, group, "serviceaccounts", account.name), namespace: account.namespace };
  }
  const node = mode === "" ? undefined : nodeOf(name);
  if (node === undefined) return part(verb, group, "users", name);
  // The caller's own token determines the node, so the permission is checked for all nodes.
  return part(verb, group, "nodes", mode === "associated-node" ? "*" : node);
}

function part(verb: string, apiGroup: string, resource: string, name: string, subresource = "") {
  return { kind: "resource", verb, apiGroup, resource, subresource, namespace: "", name } as const;
}

/** Adds the groups that the name implies. Every user is either authenticated or unauthenticated. */
function withGroups(wanted: UserInfo, mode: Mode): UserInfo {
  const account = accountOf(wanted.name);
  const groups = [...wanted.groups];
  if (account !== undefined && groups.length === 0) {
    groups.push("system:serviceaccounts", `system:serviceaccounts:${account.namespace}`);
  }
  if (mode.name !== "" && nodeOf(wanted.name) !== undefined) groups.push(nodesGroup);
  const isAnonymous = wanted.name === anonymousUser.name || groups.includes(unauthenticatedGroup);
  const last = isAnonymous ? unauthenticatedGroup : authenticatedGroup;
  return { ...wanted, groups: groups.includes(last) ? groups : [...groups, last] };
}

/** Whether a pod is impersonating the node that it runs on. */
function isOwnNode(wanted: UserInfo, requestor: UserInfo): boolean {
  const node = nodeOf(wanted.name);
  if (node === undefined || !isNameOnly(wanted) || accountOf(requestor.name) === undefined) return false;
  const own = requestor.extra?.[nodeNameKey];
  return own?.length === 1 && own[0] === node;
}

function isNameOnly({ uid, groups, extra = {} }: UserInfo): boolean {
  return uid === "" && groups.length === 0 && Object.keys(extra).length === 0;
}

function nodeOf(userName: string): string | undefined {
  const name = /^system:node:(.*)$/s.exec(userName)?.[1];
  return name === undefined || dns1123Subdomain(name).length > 0 ? undefined : name;
}

function accountOf(userName: string): { readonly namespace: string; readonly name: string } | undefined {
  const [, namespace = "", name = ""] = /^system:serviceaccount:([^:]*):([^:]*)$/.exec(userName) ?? [];
  return dns1123Label(namespace).length > 0 || dns1123Subdomain(name).length > 0 ? undefined : { namespace, name };
}
