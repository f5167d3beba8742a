// The mandatory priority levels and flow schemas, whose specs administrators cannot change.
import type { JsonObject } from "@triarch/apimachinery";
import mandatory from "../generated/mandatory-flow-control.json" with { type: "json" };

/** The stored specs by name. `exempt` is matched before all other schemas, and `catch-all` after them. */
export const fixedFlowSchemas: Readonly<Record<"exempt" | "catch-all", JsonObject>> = mandatory.flowSchemas;

/** The specs by name. Administrators may change only the `spec.exempt` field of `exempt`. */
export const fixedPriorityLevels: Readonly<Record<"exempt" | "catch-all", JsonObject>> = mandatory.priorityLevels;
