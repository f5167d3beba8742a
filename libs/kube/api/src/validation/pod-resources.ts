// Validates pod-level resources, which must cover the containers' aggregate requests and each container's limit.
import {
  compareQuantities,
  forbidden,
  invalid,
  type JsonObject,
  parseQuantity,
  type PodSpec,
  quantityText,
} from "@triarch/apimachinery";
import { type Amounts, aggregateContainerResources } from "../defaults/pod-resources.ts";
import type { Errors } from "./basics.ts";
import { checkRequirements, isHugePage, type ResourceList } from "./resources.ts";
import { fieldOrEmptied } from "../structure/emptied.ts";

export function checkPodResources(errors: Errors, path: string, spec: Partial<PodSpec>): void {
  const { resources } = spec;
  if (resources === undefined) return;
  if (spec.os?.name === "windows") {
    errors.push(forbidden(path, "may not be set for a windows pod"));
    return;
  }
  if (fieldOrEmptied(resources as JsonObject, "claims") !== undefined) {
    errors.push(forbidden(`${path}.claims`, "claims may not be set for Resources at pod-level"));
  }
  checkRequirements(errors, path, resources, { claimNames: new Set(), podLevel: true });
  const { requests = {}, limits = {} } = resources;
  checkContainerTotals(errors, `${path}.requests`, {
    ofPod: requests,
    totals: aggregateContainerResources(spec, "requests"),
    part: "requests",
  });
  const pages = [...aggregateContainerResources(spec, "limits")].filter(([name]) => isHugePage(name));
  checkContainerTotals(errors, `${path}.limits`, { ofPod: limits, totals: new Map(pages), part: "limits" });
  (spec.containers ?? []).forEach((container, i) => {
    for (const [name, limit] of Object.entries(container.resources?.limits ?? {})) {
      const ofPod = limits[name];
      if (ofPod === undefined || compareQuantities(parseQuantity(limit), parseQuantity(ofPod)) <= 0) continue;
      const field = `${path}.containers[${i}][${name}].limits`;
      errors.push(invalid(field, limit, `must be less than or equal to pod limits of ${ofPod}`));
    }
  });
}

interface Compared {
  readonly ofPod: ResourceList;
  readonly totals: Amounts;
  readonly part: "requests" | "limits";
}

function checkContainerTotals(errors: Errors, path: string, { ofPod, totals, part }: Compared): void {
  for (const [name, amount] of totals) {
    const present = ofPod[name];
    if (present === undefined || compareQuantities(amount, parseQuantity(present)) <= 0) continue;
    const text = `must be greater than or equal to aggregate container ${part} of ${quantityText(amount)}`;
    errors.push(invalid(`${path}[${name}]`, present, text));
  }
}
