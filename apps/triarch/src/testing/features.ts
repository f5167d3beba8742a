// What runs beside a test's API server. `triarch envtest` and `triarch/testing` have the same choices.
import type { FaultKind } from "./index.ts";

export const faultKinds: readonly FaultKind[] = ["failover", "expired-watch", "conflict", "unknown-outcome"];
export const nodesMax = 8;
const seedMax = 2 ** 32 - 1;

export interface FaultSettings {
  readonly seed: number;
  readonly kinds: readonly FaultKind[];
}

export interface Features {
  readonly controllers?: { readonly nodes: number } | undefined;
  readonly faults?: FaultSettings | undefined;
}

interface GivenFaults {
  readonly seed?: number | undefined;
  readonly kinds?: readonly string[] | undefined;
}

interface GivenFeatures {
  readonly controllers?: boolean | undefined;
  readonly nodes?: number | undefined;
  readonly faults?: GivenFaults | undefined;
}

/** Applies the defaults. @param prefix precedes an option's name in an error @throws RangeError */
export function featuresOf({ controllers, nodes, faults }: GivenFeatures, prefix = ""): Features {
  if (nodes !== undefined && controllers !== true) throw new RangeError(`${prefix}nodes needs ${prefix}controllers`);
  return {
    controllers: controllers === true ? { nodes: wholeNumber(`${prefix}nodes`, nodes ?? 1, nodesMax) } : undefined,
    // JavaScript callers may pass false.
    faults: faults ? faultsOf(faults, prefix) : undefined,
  };
}

function faultsOf({ seed = 1, kinds = faultKinds }: GivenFaults, prefix: string): FaultSettings {
  const unknown = kinds.find((given) => !faultKinds.some((kind) => kind === given));
  if (unknown !== undefined)
    throw new RangeError(`${prefix}faults has the unknown kind "${unknown}"; choose from ${faultKinds.join(", ")}`);
  return {
    seed: wholeNumber(`${prefix}seed`, seed, seedMax),
    kinds: faultKinds.filter((kind) => kinds.includes(kind)),
  };
}

function wholeNumber(name: string, value: number, max: number): number {
  if (Number.isInteger(value) && value >= 0 && value <= max) return value;
  throw new RangeError(`${name} takes a whole number from 0 to ${max}, not ${value}`);
}
