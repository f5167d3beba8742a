// The file of `--thresholds`: upper limits by drill name, and under `default` for every drill.
import { readYamlFile } from "@triarch/config-file";
import { messageOf, OperationError } from "@triarch/operation";
import { figureLabels, type Thresholds } from "./report.ts";

export type ThresholdFile = Readonly<Record<string, Thresholds>>;

/** @throws OperationError that names the offending key */
export async function readThresholds(file: string, drills: readonly string[]): Promise<ThresholdFile> {
  try {
    const document = await readYamlFile(file);
    for (const [drill, limits] of entriesOf(document, "the file", ["default", ...drills])) {
      for (const [figure, limit] of entriesOf(limits, drill, Object.keys(figureLabels))) {
        if (typeof limit !== "number" || !(limit >= 0))
          throw new Error(`${drill}.${figure} must be a number of 0 or more`);
      }
    }
    return document as ThresholdFile;
  } catch (cause) {
    const remedy = "write YAML such as `leader-kill: { longestGapMs: 200 }`";
    throw new OperationError("usage", `cannot use ${file}: ${messageOf(cause)}`, { remedy, cause });
  }
}

function entriesOf(value: unknown, name: string, keys: readonly string[]): [string, unknown][] {
  if (typeof value !== "object" || value === null || Array.isArray(value)) throw new Error(`${name} must be a mapping`);
  const unknown = Object.keys(value).find((key) => !keys.includes(key));
  if (unknown !== undefined) throw new Error(`${name} has the unknown key "${unknown}"; known: ${keys.join(", ")}`);
  return Object.entries(value);
}
