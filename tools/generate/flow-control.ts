// Generates the specs of the default flow schemas and priority levels. Validation needs the mandatory ones, and only
// the API server needs the suggested ones, so they are separate files.
import type { NamedSpec, ReleaseFacts } from "./facts.ts";
import { jsonTable } from "./json-lines.ts";

const isMandatory = (name: string): boolean => name === "exempt" || name === "catch-all";

export function mandatoryFlowControl(facts: ReleaseFacts): string {
  return flowControl(facts, isMandatory);
}

export function suggestedFlowControl(facts: ReleaseFacts): string {
  return flowControl(facts, (name) => !isMandatory(name));
}

function flowControl({ flowSchemas, priorityLevels }: ReleaseFacts, isWanted: (name: string) => boolean): string {
  const table = (objects: readonly NamedSpec[]): string =>
    jsonTable(objects.filter(({ name }) => isWanted(name)).map(({ name, spec }) => [name, spec])).trimEnd();
  return `{\n"flowSchemas":${table(flowSchemas)},\n"priorityLevels":${table(priorityLevels)}\n}\n`;
}
