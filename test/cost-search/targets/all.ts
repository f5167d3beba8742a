import type { SearchTarget } from "../target.ts";
import { claimSelectors, ruleEvaluation } from "./cel.ts";
import { objects } from "./objects.ts";
import { patches } from "./patches.ts";
import { schemas } from "./schemas.ts";
import { selectors } from "./selectors.ts";

export const allTargets: readonly SearchTarget[] = [
  claimSelectors,
  ruleEvaluation,
  selectors,
  patches,
  schemas,
  objects,
];
