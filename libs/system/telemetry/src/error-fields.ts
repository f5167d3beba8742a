// An Error has no enumerable message, stack or cause, so JSON would show it as `{}`. This describes errors under any key.

/** How far fields and causes are followed. This also ends a cycle of causes. */
const depthMax = 6;
const aggregatedErrorsMax = 10;
const textLengthMax = 8 * 1024;

/** `fields` with each Error replaced by its type, message, stack, cause and scalar properties such as `code`. */
export function withErrorsDescribed(fields: object): Record<string, unknown> {
  const described = describe(fields, 0) as Record<string, unknown>;
  return fields instanceof Error ? { error: described } : described;
}

/** Returns `value` itself if it holds no error. */
function describe(value: unknown, depth: number): unknown {
  if (typeof value !== "object" || value === null) return value;
  if (value instanceof Error) return depth > depthMax ? shortened(String(value)) : describeError(value, depth);
  if (depth > depthMax || !isPlain(value)) return value;
  let copy: object | undefined;
  for (const [key, member] of Object.entries(value)) {
    const described = describe(member, depth + 1);
    if (Object.is(described, member)) continue;
    copy ??= Array.isArray(value) ? [...(value as unknown[])] : { ...value };
    Reflect.set(copy, key, described);
  }
  return copy ?? value;
}

/** Properties that are objects are left out: they may hold a request with its credentials. */
function describeError(error: Error, depth: number): Record<string, unknown> {
  const described: Record<string, unknown> = { type: error.name, message: shortened(error.message) };
  for (const [key, value] of Object.entries(error)) {
    if (key === "name" || key in described) continue;
    if (typeof value === "string") described[key] = shortened(value);
    else if (typeof value === "number" || typeof value === "boolean") described[key] = value;
  }
  if (error.stack !== undefined) described["stack"] = shortened(error.stack);
  if (error.cause !== undefined) described["cause"] = describe(error.cause, depth + 1);
  if (error instanceof AggregateError) {
    described["errors"] = describe(error.errors.slice(0, aggregatedErrorsMax), depth + 1);
  }
  return described;
}

function isPlain(value: object): boolean {
  return Array.isArray(value) || Object.getPrototypeOf(value) === Object.prototype;
}

/** Keeps both ends, because a stack has its frames after the message. */
function shortened(text: string): string {
  if (text.length <= textLengthMax) return text;
  return `${text.slice(0, textLengthMax / 2)} ... ${text.slice(-textLengthMax / 2)}`;
}
