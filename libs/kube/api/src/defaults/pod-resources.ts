// Resources of a pod as a whole: what its containers need together, and what that makes of what the pod leaves out.
import {
  addQuantities,
  compareQuantities,
  type MutableObject,
  parseQuantity,
  type Pod,
  type PodSpec,
  type Quantity,
  quantityText,
  typed,
} from "@triarch/apimachinery";
import { ensureObject, isEmptyMap, objectIn } from "./set.ts";

/** Amounts by the name of the resource. */
export type Amounts = ReadonlyMap<string, Quantity>;
type Part = "requests" | "limits";
type Asking = Pick<NonNullable<PodSpec["initContainers"]>[number], "resources" | "restartPolicy">;

const isHugePage = (name: string): boolean => name.startsWith("hugepages-");
const isOfPods = (name: string): boolean => name === "cpu" || name === "memory" || isHugePage(name);

/** All containers at once, or what an init container needs beside the sidecars that were started before it. */
export function togetherOf({ containers = [], initContainers = [] }: Partial<PodSpec>, part: Part): Amounts {
  const total = new Map<string, Quantity>();
  for (const container of containers) add(total, container, part);
  const sidecars = new Map<string, Quantity>();
  const starting = new Map<string, Quantity>();
  for (const container of initContainers) {
    const now = new Map(sidecars);
    add(now, container, part);
    if (container.restartPolicy === "Always") {
      add(total, container, part);
      add(sidecars, container, part);
    }
    atLeast(starting, now);
  }
  atLeast(total, starting);
  return total;
}

function add(amounts: Map<string, Quantity>, { resources }: Asking, part: Part): void {
  for (const [name, value] of Object.entries(resources?.[part] ?? {})) {
    const before = amounts.get(name);
    const quantity = parseQuantity(value);
    amounts.set(name, before === undefined ? quantity : addQuantities(before, quantity));
  }
}

function atLeast(amounts: Map<string, Quantity>, others: Amounts): void {
  for (const [name, value] of others) {
    const present = amounts.get(name);
    if (present === undefined || compareQuantities(present, value) < 0) amounts.set(name, value);
  }
}

/** While containers are being resized they hold the larger of what they have and what they are to have. */
export function heldSpec({ spec, status }: Pod): Partial<PodSpec> {
  const all = [...(status?.containerStatuses ?? []), ...(status?.initContainerStatuses ?? [])];
  const given = new Map(all.map(({ name, resources }) => [name, resources] as const));
  if (spec === undefined || all.every(({ resources }) => resources === undefined)) return spec ?? {};
  // What the node can never give is not held.
  const isImpossible = status?.conditions?.some(
    ({ type, reason }) => type === "PodResizePending" && reason === "Infeasible",
  );
  const held = <Container extends Asking & { readonly name: string }>(container: Container): Container => {
    const now = given.get(container.name);
    if (now === undefined) return container;
    const part = (of: Part): Record<string, string> => {
      const amounts = new Map<string, Quantity>();
      add(amounts, { resources: now }, of);
      const wanted = new Map<string, Quantity>();
      add(wanted, container, of);
      if (isImpossible !== true) atLeast(amounts, wanted);
      return Object.fromEntries([...amounts].map(([name, amount]) => [name, quantityText(amount)]));
    };
    return { ...container, resources: { requests: part("requests"), limits: part("limits") } };
  };
  const { containers, initContainers = [] } = spec;
  return { ...spec, containers: containers.map(held), initContainers: initContainers.map(held) };
}

/**
 * A pod that says something of its resources gets the rest: limits of huge pages as its containers have them together; and
 * where it has limits, requests as its containers have them, or else as high as the limits.
 */
export function defaultPodResources(spec: MutableObject): void {
  const resources = objectIn(spec, "resources");
  if (resources === undefined) return;
  const [given, wanted] = [objectIn(resources, "limits"), objectIn(resources, "requests")];
  if (isEmptyMap(given) && isEmptyMap(wanted)) return;
  const containers = typed<Partial<PodSpec>>(spec);
  const pages = [...togetherOf(containers, "limits")].filter(([name]) => isHugePage(name));
  fill(resources, "limits", pages);
  const limits = Object.entries(objectIn(resources, "limits") ?? {});
  if (limits.length === 0) return;
  fill(
    resources,
    "requests",
    [...togetherOf(containers, "requests")].filter(([name]) => isOfPods(name) && !isHugePage(name)),
  );
  fill(
    resources,
    "requests",
    limits.filter(([name]) => isOfPods(name)),
  );
}

function fill(resources: MutableObject, part: Part, amounts: readonly (readonly [string, unknown])[]): void {
  for (const [name, amount] of amounts) {
    const list = ensureObject(resources, part);
    if (list[name] !== undefined) continue;
    list[name] = typeof amount === "string" ? amount : quantityText(amount as Quantity);
  }
}
