export { IptablesError, readChains, saveTable } from "./commands.ts";
export type { IpFamily, TableName, TableText } from "./commands.ts";
export { removeRules, RuleSet } from "./rule-set.ts";
export type { Fallback, RuleSetOptions, Section } from "./rule-set.ts";
export type { Jump } from "./table-state.ts";
