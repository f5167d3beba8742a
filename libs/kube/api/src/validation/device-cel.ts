// Validates device selector expressions: their type and their estimated cost.
import { celCost, compileCel, deviceCostMax, deviceScope, isDynamic, type Size, typeText } from "@triarch/cel";
import { forbidden, invalid } from "@triarch/apimachinery";
import { lookupTable } from "@triarch/base";
import type { Errors } from "./basics.ts";

/**
 * Maximum sizes: 63 characters for domains and drivers, 32 for identifiers, 64 for values, and 32 entries per device.
 */
const sizes: Readonly<Record<string, number>> = lookupTable({
  "device.driver": 63,
  "device.allowMultipleAllocations": 1,
  "device.attributes": 32,
  "device.attributes.@keys": 63,
  "device.attributes.@values": 32,
  "device.attributes.@values.@keys": 32,
  "device.attributes.@values.@values": 64,
  "device.capacity": 32,
  "device.capacity.@keys": 63,
  "device.capacity.@values": 32,
  "device.capacity.@values.@keys": 32,
});

/** The steps of the longest path above. */
const pathLengthMax = 4;

function sizeAt(path: readonly string[]): Size | undefined {
  if (path.length > pathLengthMax) return undefined;
  const [variable = "", field = "", ...rest] = path;
  const steps = rest.map((step) => (step === "@keys" ? step : "@values"));
  const max = sizes[[variable, ...(field === "" ? [] : [field]), ...steps].join(".")];
  return max === undefined ? undefined : { min: 0, max };
}

export function checkDeviceExpression(errors: Errors, path: string, expression: string): void {
  const program = compileCel(expression, deviceScope);
  if (typeof program === "string") {
    errors.push(invalid(path, expression, `compilation failed: ${program}`));
    return;
  }
  const { type } = program.checked;
  if (type.kind !== "bool" && !isDynamic(type)) {
    const why = `must evaluate to bool or the unknown type, not ${typeText(type)}`;
    errors.push(invalid(path, expression, why));
  } else if (celCost(program.expression, program.checked, sizeAt) > deviceCostMax) {
    errors.push(forbidden(path, "too complex, exceeds cost limit"));
  }
}
