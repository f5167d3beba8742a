import { OperationError } from "@triarch/reporting";

export interface Check {
  readonly name: string;
  readonly result: "ok" | "warning" | "failed";
  readonly detail: string;
  readonly remedy?: string;
}

/** A check that fails with `problem` unless it `holds`. */
export function check(name: string, holds: boolean, problem: string, remedy: string): Check {
  return holds ? { name, result: "ok", detail: "" } : { name, result: "failed", detail: problem, remedy };
}

/** Makes a failure a warning. */
export function advisory(checked: Check): Check {
  return checked.result === "failed" ? { ...checked, result: "warning" } : checked;
}

/** @throws OperationError that lists every failed check */
export function requirePassed(checks: readonly Check[]): void {
  const failed = checks.filter(({ result }) => result === "failed");
  if (failed.length === 0) return;
  const remedies = new Set(failed.map(({ remedy }) => remedy));
  throw new OperationError("hostCheckFailed", failed.map(({ detail }) => detail).join("; "), {
    remedy: [...remedies].join("; "),
  });
}
