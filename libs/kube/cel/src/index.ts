export { plus, scaled, type Size } from "./call-costs.ts";
export { type CelScope } from "./checker.ts";
export { compileCel, type CelProgram } from "./compile.ts";
export { CompileBudgetError, withCompileBudget } from "./compile-budget.ts";
export { celCost } from "./cost.ts";
export { deviceCostMax, deviceScope, deviceVariables } from "./device.ts";
export { evaluateCel, type Variables } from "./evaluate.ts";
export { fromJson, toJson } from "./json.ts";
export { escapedName, isCelIdentifier, unescapedName } from "./names.ts";
export { matchesPattern, patternProblem } from "./patterns.ts";
export { libraryType } from "./signatures.ts";
export { StepsError, countSteps, step } from "./steps.ts";
export { parseDuration } from "./times.ts";
export {
  dyn,
  isDynamic,
  listOf,
  mapOf,
  optionalOf,
  sameType,
  simple,
  structType,
  type CelType,
  type SimpleKind,
  typeText,
} from "./types.ts";
export { characterCount, failed, isError, type CelMap, type CelReceiver, type CelValue } from "./values.ts";
export type { CelError } from "./values.ts";
