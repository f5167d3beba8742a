// Turns the choices of a search into the `status.allocation` of a claim.
import {
  type AllocationResult,
  type DeviceAllocationConfiguration,
  type DeviceRequestAllocationResult,
  type NodeSelector,
  type NodeSelectorRequirement,
  quantityText,
} from "@triarch/apimachinery";
import type { Rng } from "@triarch/base";
import type { Claim } from "./claims.ts";
import { refersTo } from "./requests.ts";
import type { Choice } from "./search.ts";

/** @param choices those of this claim */
export function allocationResult(
  claim: Claim,
  choices: readonly Choice[],
  nodeName: string,
  rng: Rng,
): AllocationResult {
  const config = configurations(claim, choices);
  const nodeSelector = nodeSelectorOf(choices, nodeName);
  return {
    devices: { results: choices.map((choice) => resultOf(choice, rng)), ...(config.length > 0 && { config }) },
    ...(nodeSelector && { nodeSelector }),
  };
}

function resultOf(
  { alternative: { name, spec: request }, device: { pool, spec }, demands }: Choice,
  rng: Rng,
): DeviceRequestAllocationResult {
  const { bindingConditions, bindingFailureConditions } = spec;
  const consumedCapacity = Object.fromEntries(demands.map((demand) => [demand.name, quantityText(demand.quantity)]));
  return {
    request: name,
    driver: pool.driver,
    pool: pool.name,
    device: spec.name,
    ...(request.adminAccess === true && { adminAccess: true }),
    ...(request.tolerations && { tolerations: request.tolerations }),
    ...(bindingConditions && { bindingConditions }),
    ...(bindingFailureConditions && { bindingFailureConditions }),
    ...(spec.allowMultipleAllocations === true && { shareID: randomUuid(rng) }),
    ...(demands.length > 0 && { consumedCapacity }),
  };
}

function randomUuid(rng: Rng): string {
  return "xxxxxxxx-xxxx-4xxx-8xxx-xxxxxxxxxxxx".replaceAll("x", () => rng.int(16).toString(16));
}

/** Those of each class once, then those of the claim that apply. One that applies to every request names none. */
function configurations(claim: Claim, choices: readonly Choice[]): DeviceAllocationConfiguration[] {
  const chosen = [...new Set(choices.map(({ alternative }) => alternative))];
  const ofClasses = [...Map.groupBy(chosen, ({ deviceClass }) => deviceClass)].flatMap(([{ spec }, users]) =>
    (spec?.config ?? []).map((config) => ({ ...config, source: "FromClass", requests: users.map(({ name }) => name) })),
  );
  const ofClaim = (claim.spec?.devices?.config ?? [])
    .filter(
      ({ requests = [] }) => requests.length === 0 || chosen.some((alternative) => refersTo(requests, alternative)),
    )
    .map((config) => ({ ...config, source: "FromClaim" }));
  return [...ofClasses, ...ofClaim].map(({ requests = [], ...config }) =>
    chosen.every((alternative) => refersTo(requests, alternative)) ? config : { ...config, requests },
  );
}

/** The nodes that reach all of the devices. Undefined: every node. */
function nodeSelectorOf(choices: readonly Choice[], nodeName: string): NodeSelector | undefined {
  if (choices.some(({ device }) => Boolean(device.reach.nodeName) || device.spec.bindsToNode === true)) {
    return { nodeSelectorTerms: [{ matchFields: [{ key: "metadata.name", operator: "In", values: [nodeName] }] }] };
  }
  // Validation allows a device's selector only one term.
  const terms = choices.flatMap(({ device }) => device.reach.nodeSelector?.nodeSelectorTerms ?? []);
  const matchExpressions = distinct(terms.flatMap((term) => term.matchExpressions ?? []));
  const matchFields = distinct(terms.flatMap((term) => term.matchFields ?? []));
  if (matchExpressions.length + matchFields.length === 0) return undefined;
  const term = {
    ...(matchExpressions.length > 0 && { matchExpressions }),
    ...(matchFields.length > 0 && { matchFields }),
  };
  return { nodeSelectorTerms: [term] };
}

function distinct(requirements: readonly NodeSelectorRequirement[]): NodeSelectorRequirement[] {
  const keyOf = ({ key, operator, values = [] }: NodeSelectorRequirement): string =>
    JSON.stringify([key, operator, values.toSorted()]);
  return [...new Map(requirements.map((requirement) => [keyOf(requirement), requirement])).values()];
}
