// The file of `--thresholds`: upper limits by drill name, and under `default` for every drill.
import * as z from "zod/mini";
import { readYamlFile, validate } from "@triarch/config-file";
import { messageOf, OperationError } from "@triarch/reporting";
import { systemPlatform } from "@triarch/platform";
import { figureLabels, type Thresholds } from "./report.ts";

export type ThresholdFile = Readonly<Record<string, Thresholds>>;

/** @throws OperationError that names the offending key */
export async function readThresholds(file: string, drills: readonly string[]): Promise<ThresholdFile> {
  const limit = z.custom<number>((value) => typeof value === "number" && value >= 0, "must be a number of 0 or more");
  const schema = someOf(["default", ...drills], someOf(Object.keys(figureLabels), limit));
  try {
    return validate(schema, await readYamlFile(file, { platform: systemPlatform }), file) as ThresholdFile;
  } catch (cause) {
    const remedy = "write YAML such as `leader-kill: { longestGapMs: 200 }`";
    throw new OperationError("usage", messageOf(cause), { remedy, cause });
  }
}

function someOf<Value extends z.ZodMiniType>(keys: readonly string[], value: Value) {
  return z.strictObject(Object.fromEntries(keys.map((key) => [key, z.optional(value)])));
}
