// The file of `drill run --plan`: a user's own sequence of faults, and the URLs to probe meanwhile.
import { dirname, resolve } from "node:path";
import * as z from "zod/mini";
import { decodeText, parseDurationMs } from "@triarch/base";
import { readUserFile, readYamlFile, validate } from "@triarch/config-file";
import { messageOf, OperationError } from "@triarch/reporting";
import { systemPlatform } from "@triarch/platform";
import type { UrlProbe } from "./url-probe.ts";

export const planFaults = [
  "kill",
  "stop",
  "hang",
  "partition",
  "packet-loss",
  "disk-full",
  "disk-slow",
  "disk-stall",
  "server-loss",
  "clock-skew",
] as const;
export type PlanFault = (typeof planFaults)[number];

export type PlanStep =
  | { readonly kind: "inject"; readonly fault: PlanFault; readonly target: string }
  | { readonly kind: "wait"; readonly durationMs: number }
  | { readonly kind: "heal" };

export interface DrillPlan {
  readonly name: string;
  readonly description: string;
  /** The plan may take the quorum away. */
  readonly allowOutage: boolean;
  readonly steps: readonly PlanStep[];
  readonly probes: readonly UrlProbe[];
}

/** A fault heals itself after 5 minutes, and the load keeps every sample. */
const faultMsMax = 240_000;
const waitsMsMax = 600_000;
const processFaults: readonly PlanFault[] = ["kill", "stop", "hang"];

const matching = (pattern: RegExp, message: string) => z.string().check(z.regex(pattern, message));
const duration = (minMs: number, range: string) =>
  z.custom<string>((value) => {
    const ms = typeof value === "string" ? parseDurationMs(value) : undefined;
    return ms !== undefined && ms >= minMs && ms <= waitsMsMax;
  }, `must be a duration from ${range} to 10m`);
const count = z.custom<number>((value) => Number.isInteger(value) && Number(value) >= 0, "must be a whole number");
const label = matching(/^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$/, "must be lower-case letters, digits and dashes");
const isProbeUrl = (value: unknown): boolean => {
  const url = typeof value === "string" ? URL.parse(value) : null;
  return url !== null && /^https?:$/.test(url.protocol) && url.username === "" && url.password === "";
};

const stepSchema = z.strictObject({
  inject: z.optional(z.enum(planFaults)),
  target: z.optional(
    matching(
      /^(leader|follower|scheduler|controller-manager|worker|(server|node)\/[\w.-]+)$/,
      "must be leader, follower, scheduler, controller-manager, worker, server/NAME or node/NAME",
    ),
  ),
  wait: z.optional(duration(1, "1ms")),
  heal: z.optional(z.literal(true)),
});
const probeSchema = z.strictObject({
  name: label,
  url: z.custom<string>(isProbeUrl, "must be an http or https URL without a user or password"),
  status: z.optional(count),
  contains: z.optional(z.string()),
  caFile: z.optional(z.string()),
  interval: z.optional(duration(50, "50ms")),
  timeout: z.optional(duration(50, "50ms")),
  maxFailures: z.optional(count),
  maxGap: z.optional(duration(50, "50ms")),
});
const planSchema = z.strictObject({
  name: label,
  description: z.optional(z.string()),
  allowOutage: z.optional(z.boolean()),
  steps: z.array(stepSchema).check(z.minLength(1, "must have a step"), z.maxLength(50, "must have at most 50 steps")),
  probes: z.optional(z.array(probeSchema).check(z.maxLength(10, "must have at most 10 probes"))),
});

/** @throws OperationError "usage" that names the offending key */
export async function readPlan(file: string): Promise<DrillPlan> {
  try {
    const {
      name,
      description,
      allowOutage,
      steps,
      probes = [],
    } = validate(planSchema, await readYamlFile(file, { platform: systemPlatform }), file);
    return {
      name,
      description: description ?? `the plan ${name}`,
      allowOutage: allowOutage === true,
      steps: withinLimits(
        steps.map((step, i) => stepOf(step, `${file}: steps[${i}]`)),
        file,
      ),
      probes: await Promise.all(probes.map((probe) => probeOf(probe, dirname(file)))),
    };
  } catch (cause) {
    const remedy = "steps look like `{ inject: kill, target: leader }`, `{ wait: 10s }` and `{ heal: true }`";
    throw new OperationError("usage", messageOf(cause), { remedy, cause });
  }
}

function stepOf({ inject, target, wait, heal }: z.infer<typeof stepSchema>, where: string): PlanStep {
  if ([inject, wait, heal].filter((part) => part !== undefined).length !== 1)
    throw new Error(`${where} must have exactly one of inject, wait and heal`);
  if ((inject === undefined) !== (target === undefined)) throw new Error(`${where}: inject and target go together`);
  if (inject === undefined || target === undefined)
    return wait === undefined ? { kind: "heal" } : { kind: "wait", durationMs: parseDurationMs(wait) ?? 0 };
  const allowed = faultsOf(target);
  if (!allowed.includes(inject)) throw new Error(`${where}: the faults of ${target} are ${allowed.join(", ")}`);
  return { kind: "inject", fault: inject, target };
}

function faultsOf(target: string): readonly PlanFault[] {
  if (target === "scheduler" || target === "controller-manager") return ["kill", "stop"];
  return target === "worker" || target.startsWith("node/") ? [...processFaults, "partition"] : planFaults;
}

function withinLimits(steps: readonly PlanStep[], file: string): readonly PlanStep[] {
  let totalMs = 0;
  let faultMs: number | undefined;
  for (const [i, step] of steps.entries()) {
    if (step.kind === "inject") faultMs ??= 0;
    if (step.kind === "heal") faultMs = undefined;
    if (step.kind !== "wait") continue;
    totalMs += step.durationMs;
    if (faultMs !== undefined) faultMs += step.durationMs;
    if ((faultMs ?? 0) > faultMsMax) throw new Error(`${file}: steps[${i}] holds a fault for more than 4m`);
  }
  if (totalMs > waitsMsMax) throw new Error(`${file}: the steps wait for more than 10m in all`);
  return steps;
}

async function probeOf(probe: z.infer<typeof probeSchema>, folder: string): Promise<UrlProbe> {
  const { name, url, status, contains, caFile, interval = "200ms", timeout = "2s", maxFailures, maxGap } = probe;
  return {
    name,
    url,
    status,
    contains,
    caPem:
      caFile === undefined
        ? undefined
        : decodeText(await readUserFile(resolve(folder, caFile), { platform: systemPlatform })),
    intervalMs: parseDurationMs(interval) ?? 0,
    timeoutMs: parseDurationMs(timeout) ?? 0,
    failuresMax: maxFailures ?? (maxGap === undefined ? 0 : undefined),
    gapMsMax: maxGap === undefined ? undefined : parseDurationMs(maxGap),
  };
}
