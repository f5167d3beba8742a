// Reads an AdmissionConfiguration. Each plugin's own configuration is embedded, or in a file beside it.
import { dirname, isAbsolute, resolve } from "node:path";
import * as z from "zod/mini";
import { ConfigFileError, readYamlFile, validate } from "@triarch/config-file";
import type { Platform } from "@triarch/platform";
import { parseLabels } from "../admission/optional/pod-node-selector.ts";
import type { PluginConfiguration, StaticPlugin } from "../admission/plugins.ts";
import { listOf, nonEmptyString, optionalString, parsed, unique } from "./schema-parts.ts";

const level = z.pipe(
  z._default(z.enum(["", "privileged", "baseline", "restricted"], "must be privileged, baseline or restricted"), ""),
  z.transform((given) => (given === "" ? "privileged" : given)),
);
const minorVersion = parsed(optionalString, (text, reject) => {
  if (text === "" || text === "latest") return undefined;
  return /^v1\.(0|[1-9]\d*)$/.test(text) ? Number(text.slice(3)) : reject('must be "latest" or "v1.x"');
});
const exempted = listOf(nonEmptyString);

const podSecurity = parsed(
  z.strictObject({
    apiVersion: z.enum(["v1", "v1beta1", "v1alpha1"].map((name) => `pod-security.admission.config.k8s.io/${name}`)),
    kind: z.literal("PodSecurityConfiguration"),
    defaults: z.prefault(
      z.strictObject({
        enforce: level,
        "enforce-version": minorVersion,
        audit: level,
        "audit-version": minorVersion,
        warn: level,
        "warn-version": minorVersion,
      }),
      {},
    ),
    exemptions: z.prefault(z.strictObject({ usernames: exempted, namespaces: exempted, runtimeClasses: exempted }), {}),
  }),
  ({ defaults, exemptions }): PluginConfiguration => {
    const mode = (name: "enforce" | "audit" | "warn") => ({
      level: defaults[name],
      minor: defaults[`${name}-version`],
    });
    return {
      podSecurity: { defaults: { enforce: mode("enforce"), audit: mode("audit"), warn: mode("warn") }, exemptions },
    };
  },
);

const positive = z.int().check(z.positive("must be above 0"));
const eventLimit = z.strictObject({
  type: z.enum(["Server", "Namespace", "User", "SourceAndObject"]),
  qps: positive,
  burst: positive,
  cacheSize: z.pipe(
    z._default(z.int().check(z.nonnegative("must not be negative")), 0),
    z.transform((size) => size || 4096),
  ),
});
const eventRateLimit = parsed(
  z.strictObject({
    apiVersion: z.literal("eventratelimit.admission.k8s.io/v1alpha1"),
    kind: z.literal("Configuration"),
    limits: z.array(eventLimit).check(z.minLength(1, "must have at least one limit")),
  }),
  ({ limits }): PluginConfiguration => ({ eventLimits: limits }),
);

const labels = parsed(z.string(), (text, reject) => parseLabels(text) ?? reject("must be KEY=VALUE,..."));
const podNodeSelector = parsed(
  z.strictObject({ podNodeSelectorPluginConfig: z.record(z.string(), labels) }),
  (file): PluginConfiguration => ({ nodeSelectors: new Map(Object.entries(file.podNodeSelectorPluginConfig)) }),
);

const tolerations = listOf(
  z.strictObject({
    key: z.optional(z.string()),
    operator: z.optional(z.enum(["Equal", "Exists"])),
    value: z.optional(z.string()),
    effect: z.optional(z.enum(["NoSchedule", "PreferNoSchedule", "NoExecute"])),
    tolerationSeconds: z.optional(z.int()),
  }),
);
const podTolerationRestriction = parsed(
  z.strictObject({
    apiVersion: z.literal("podtolerationrestriction.admission.k8s.io/v1alpha1"),
    kind: z.literal("Configuration"),
    default: tolerations,
    whitelist: tolerations,
  }),
  (file): PluginConfiguration => ({ tolerations: file }),
);

const absolutePath = parsed(optionalString, (path, reject) =>
  path === "" || isAbsolute(path) ? path : reject("must be an absolute file path"),
);

function staticManifests(plugin: StaticPlugin, kind: string) {
  return parsed(
    z.strictObject({
      apiVersion: z.literal("apiserver.config.k8s.io/v1"),
      kind: z.literal(kind),
      staticManifestsDir: absolutePath,
    }),
    ({ staticManifestsDir: path }): PluginConfiguration => ({
      staticDirectories: path === "" ? [] : [{ plugin, path }],
    }),
  );
}

const pluginSchemas = {
  PodSecurity: podSecurity,
  EventRateLimit: eventRateLimit,
  PodNodeSelector: podNodeSelector,
  PodTolerationRestriction: podTolerationRestriction,
  ValidatingAdmissionWebhook: staticManifests("ValidatingAdmissionWebhook", "WebhookAdmissionConfiguration"),
  MutatingAdmissionWebhook: staticManifests("MutatingAdmissionWebhook", "WebhookAdmissionConfiguration"),
  ValidatingAdmissionPolicy: staticManifests("ValidatingAdmissionPolicy", "ValidatingAdmissionPolicyConfiguration"),
  MutatingAdmissionPolicy: staticManifests("MutatingAdmissionPolicy", "MutatingAdmissionPolicyConfiguration"),
};

const plugin = z.strictObject({
  name: z.enum(Object.keys(pluginSchemas) as (keyof typeof pluginSchemas)[]),
  path: optionalString,
  configuration: z.optional(z.unknown()),
});
export const admissionFile = z.strictObject({
  apiVersion: z.enum(["apiserver.config.k8s.io/v1", "apiserver.k8s.io/v1alpha1"]),
  kind: z.literal("AdmissionConfiguration"),
  plugins: listOf(plugin).check(unique(({ name }) => name, "name")),
});

/** @param enabled the plugins that run; the configuration of another one would have no effect. @throws ConfigFileError */
export async function readAdmissionFile(
  platform: Platform,
  file: string,
  enabled: ReadonlySet<string>,
): Promise<PluginConfiguration> {
  const { plugins } = validate(admissionFile, await readYamlFile(file, { platform }), file);
  let result: PluginConfiguration = {};
  for (const [index, { name, path, configuration }] of plugins.entries()) {
    const invalid = (problem: string) =>
      new ConfigFileError(file, { code: "invalid", problems: [`plugins[${index}]${problem}`] });
    if (!enabled.has(name)) throw invalid(`.name: ${name} is not enabled; enable it, or remove this entry`);
    if ((path === "") === (configuration === undefined)) throw invalid(": set either path or configuration");
    const source = path === "" ? `${file}: plugins[${index}].configuration` : resolve(dirname(file), path);
    const own = validate(pluginSchemas[name], configuration ?? (await readYamlFile(source, { platform })), source);
    const directories = own.staticDirectories && [...(result.staticDirectories ?? []), ...own.staticDirectories];
    result = { ...result, ...own, ...(directories && { staticDirectories: directories }) };
  }
  return result;
}
