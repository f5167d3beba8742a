export { ConnectionBudget, limitConnections } from "./connection-budget.ts";
export type { Connection } from "./connection-budget.ts";
export { StalledReaders } from "./stalled-readers.ts";
