// Reads a KubeSchedulerConfiguration file. Unknown fields are errors.
import * as z from "zod";
import type { LeaderElectionFlags } from "@triarch/client";
import { parseYaml, readYamlFile, validate } from "@triarch/config-file";
import type { Platform } from "@triarch/platform";
import type { Profile } from "@triarch/scheduling";
import { type Backoff, defaultBackoff } from "../scheduling-queue.ts";
import { distinctList, duration, percentage } from "./plugin-args.ts";
import { profileSchema, toProfile } from "./profiles.ts";

export interface SchedulerConfig {
  readonly profiles: readonly Profile[];
  readonly backoff: Backoff;
  /** The settings that also exist as flags. */
  readonly flags: Partial<Record<keyof LeaderElectionFlags | "kubeconfig", string | number | boolean | undefined>>;
  /** Fields in the file that tune kube-scheduler's Go runtime or client, and mean nothing here. */
  readonly ignoredFields: readonly string[];
}

const backoffSeconds = z.int().min(1).max(86_400);
const runtimeTuning = z
  .object({
    parallelism: z.int().min(1),
    enableProfiling: z.boolean(),
    enableContentionProfiling: z.boolean(),
    delayCacheUntilActive: z.boolean(),
  })
  .partial().shape;

const schema = z
  .strictObject({
    apiVersion: z.literal("kubescheduler.config.k8s.io/v1"),
    kind: z.literal("KubeSchedulerConfiguration"),
    profiles: distinctList(profileSchema, ({ schedulerName }) => schedulerName).default([]),
    percentageOfNodesToScore: percentage.default(0),
    podInitialBackoffSeconds: backoffSeconds.default(defaultBackoff.initialMs / 1_000),
    podMaxBackoffSeconds: backoffSeconds.default(defaultBackoff.maxMs / 1_000),
    extenders: z.array(z.unknown()).max(0, "extenders are not supported; remove this field").optional(),
    leaderElection: z
      .strictObject({
        leaderElect: z.boolean(),
        leaseDuration: duration,
        renewDeadline: duration,
        retryPeriod: duration,
        resourceLock: z.literal("leases"),
        resourceName: z.string().min(1),
        resourceNamespace: z.string().min(1),
      })
      .partial()
      .default({}),
    clientConnection: z
      .strictObject({
        kubeconfig: z.string(),
        qps: z.number(),
        burst: z.int().min(0),
        contentType: z.string(),
        acceptContentTypes: z.string(),
      })
      .partial()
      .default({}),
    ...runtimeTuning,
  })
  .refine((config) => config.podMaxBackoffSeconds >= config.podInitialBackoffSeconds, {
    path: ["podMaxBackoffSeconds"],
    message: "must be at least podInitialBackoffSeconds",
  });

/** @throws ConfigFileError that names the file and each offending field */
export async function loadConfig(platform: Platform, file: string): Promise<SchedulerConfig> {
  return configOf(await readYamlFile(file, { platform }), file);
}

/** Like `loadConfig`, for YAML or JSON that was already read. */
export function parseConfig(text: string, file = "--config"): SchedulerConfig {
  return configOf(parseYaml(text, file), file);
}

function configOf(document: unknown, file: string): SchedulerConfig {
  const config = validate(schema, document ?? {}, file);
  const profiles = config.profiles.length > 0 ? config.profiles : [profileSchema.parse({})];
  const { kubeconfig, ...clientTuning } = config.clientConnection;
  const election = config.leaderElection;
  return {
    profiles: profiles.map((profile) => toProfile(profile, config.percentageOfNodesToScore)),
    backoff: { initialMs: config.podInitialBackoffSeconds * 1_000, maxMs: config.podMaxBackoffSeconds * 1_000 },
    flags: {
      kubeconfig: kubeconfig || undefined,
      leaderElect: election.leaderElect,
      leaderElectLeaseDuration: election.leaseDuration,
      leaderElectRenewDeadline: election.renewDeadline,
      leaderElectRetryPeriod: election.retryPeriod,
      leaderElectResourceName: election.resourceName,
      leaderElectResourceNamespace: election.resourceNamespace,
    },
    ignoredFields: [
      ...Object.keys(runtimeTuning).filter((field) => field in config),
      ...Object.keys(clientTuning).map((field) => `clientConnection.${field}`),
      // The search for devices is bounded by steps, not by time.
      ...(config.profiles.some(({ pluginConfig }) => pluginConfig.some(({ args }) => "filterTimeout" in args))
        ? ["DynamicResources.filterTimeout"]
        : []),
    ],
  };
}
