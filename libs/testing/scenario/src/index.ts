export { firstDatabaseSeed, firstRemovalSeed, firstWriterSeed, generateScenario } from "./generate.ts";
export { partsNeedingLab, variedForLab } from "./lab-scenario.ts";
export { runScenario } from "./run.ts";
export { formatScenario, parseScenarioFile } from "./scenario-file.ts";
export type { Scenario, Topology } from "./scenario.ts";
export { Violation } from "./violation.ts";
export type * from "./world.ts";
export { shrink } from "./shrink.ts";
