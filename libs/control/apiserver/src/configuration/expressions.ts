// CEL expressions in configuration files: compiled when the file is read, and evaluated over one JSON variable.
import type { JsonObject, JsonValue } from "@triarch/apimachinery";
import { type CelType, compileCel, evaluateCel, fromJson, isDynamic, isError, toJson, typeText } from "@triarch/cel";

/** @throws Error if the evaluation fails */
export type Expression = (variable: JsonObject) => JsonValue;

export interface Variable {
  readonly name: string;
  readonly type: CelType;
}

/** Kubernetes' limit for one expression. */
const costMax = 1_000_000;

/** @param resultKinds what it may evaluate to. @returns a string that says why it is invalid */
export function compileExpression(
  text: string,
  { name, type }: Variable,
  resultKinds: readonly CelType["kind"][],
): Expression | string {
  const program = compileCel(text, { variables: new Map([[name, type]]) });
  if (typeof program === "string") return `compilation failed: ${program.split("\n")[0]}`;
  const resultType = program.checked.type;
  if (!isDynamic(resultType) && !resultKinds.includes(resultType.kind)) {
    return `must evaluate to ${resultKinds.join(" or ")}, not ${typeText(resultType)}`;
  }
  return (variable) => {
    const input = fromJson(variable, type);
    const { value } = evaluateCel(program, (wanted) => (wanted === name ? input : undefined), costMax);
    if (isError(value)) throw new Error(`expression '${text}' resulted in error: ${value.message}`);
    const result = toJson(value);
    if (result === undefined) throw new Error(`expression '${text}' has a result of the wrong type`);
    return result;
  };
}
