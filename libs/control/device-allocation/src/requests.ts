// The requests of a pod's claims, resolved against the device classes once for all nodes.
import type {
  DeviceClass,
  DeviceConstraint,
  DeviceRequest,
  DeviceSelector,
  ExactDeviceRequest,
} from "@triarch/apimachinery";
import { type Budget, SearchEnd } from "./budget.ts";
import type { Claim } from "./claims.ts";
import type { DeviceInventory } from "./inventory.ts";
import type { PoolDevice } from "./pool.ts";
import type { Selector } from "./selectors.ts";

/** What resolving an alternative, and each of its selectors and constraints, costs. */
const resolutionSteps = 10;

/** A request with `exactly`, or one entry of its `firstAvailable`. */
export interface Alternative {
  readonly claim: Claim;
  /** `request` or `request/subrequest`. */
  readonly name: string;
  readonly requestName: string;
  /** Its index in `firstAvailable`. */
  readonly rank: number | undefined;
  readonly spec: ExactDeviceRequest;
  readonly deviceClass: DeviceClass;
  /** Those of the class, then its own. `origin` names one in an error message. */
  readonly selectors: readonly { readonly selector: Selector; readonly origin: string }[];
  /** Those of the claim that apply to it. */
  readonly constraints: readonly DeviceConstraint[];
}

/** In order of preference. */
export type Request = readonly Alternative[];

/** @throws SearchEnd "invalidClaim" if a class does not exist, or "stepsExhausted" */
export function resolveRequests(claims: readonly Claim[], inventory: DeviceInventory, budget: Budget): Request[] {
  return claims.flatMap((claim) =>
    (claim.spec?.devices?.requests ?? []).map((request) => alternativesOf(claim, request, inventory, budget)),
  );
}

export function claimText({ metadata }: Claim): string {
  return `claim ${metadata?.namespace}/${metadata?.name}`;
}

/** An empty list of names refers to every request. */
export function refersTo(
  names: readonly string[] | undefined,
  { name, requestName }: Pick<Alternative, "name" | "requestName">,
): boolean {
  return names === undefined || names.length === 0 || names.includes(name) || names.includes(requestName);
}

/** The attribute's type and value as one string. A name in the driver's domain may be published without the domain. */
export function attributeOf(
  { spec: { attributes = {} }, pool }: PoolDevice,
  qualifiedName: string,
): string | undefined {
  const isOwn = !Object.hasOwn(attributes, qualifiedName) && qualifiedName.startsWith(`${pool.driver}/`);
  const name = isOwn ? qualifiedName.slice(pool.driver.length + 1) : qualifiedName;
  const attribute = Object.hasOwn(attributes, name) ? attributes[name] : undefined;
  if (attribute === undefined) return undefined;
  const { bool, int, string, version } = attribute;
  if (string !== undefined) return `string ${string}`;
  return version === undefined ? `scalar ${int ?? bool}` : `version ${version}`;
}

function alternativesOf(claim: Claim, request: DeviceRequest, inventory: DeviceInventory, budget: Budget): Request {
  const resolve = (name: string, spec: ExactDeviceRequest, rank?: number): Alternative => {
    const deviceClass = inventory.deviceClass(spec.deviceClassName);
    if (deviceClass === undefined)
      throw new SearchEnd("invalidClaim", `request ${name}: device class ${spec.deviceClassName} does not exist`);
    const parts = [deviceClass.spec?.selectors, spec.selectors, claim.spec?.devices?.constraints];
    budget.spend(resolutionSteps * parts.reduce((sum, part) => sum + (part?.length ?? 0), 1));
    const compile = (owner: string, selectors: readonly DeviceSelector[] = []) =>
      selectors.map(({ cel }, i) => ({
        selector: inventory.selectors.get(cel?.expression ?? ""),
        origin: `${owner}: selector #${i}`,
      }));
    const names = { name, requestName: request.name };
    return {
      ...names,
      claim,
      rank,
      spec,
      deviceClass,
      selectors: [
        ...compile(`class ${spec.deviceClassName}`, deviceClass.spec?.selectors),
        ...compile(claimText(claim), spec.selectors),
      ],
      constraints: (claim.spec?.devices?.constraints ?? []).filter(({ requests }) => refersTo(requests, names)),
    };
  };
  if (request.exactly !== undefined) return [resolve(request.name, request.exactly)];
  return (request.firstAvailable ?? []).map((spec, rank) => resolve(`${request.name}/${spec.name}`, spec, rank));
}
