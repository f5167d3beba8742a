// Validates settings from flags and configuration files, and merges them with the stored ones.
import { constants } from "node:fs/promises";
import { resolve } from "node:path";
import {
  addressBits,
  admissionChoiceProblem,
  canonicalAddress,
  isIpv4,
  isIpv6,
  parseLoadBalancerPool,
  parseIpRange,
  parsePortRange,
  volumeStandby,
} from "@triarch/apimachinery";
import { parseDurationMs } from "@triarch/base";
import { readUserFile } from "@triarch/config-file";
import type { WithPlatform } from "@triarch/platform";
import { parseLogLevels } from "@triarch/telemetry";
import {
  isListSetting,
  setting,
  settingList,
  settingNames,
  settingTable,
  typedSettings,
  type SettingName,
  type Settings,
  type SettingType,
} from "@triarch/plans";
import { messageOf, OperationError, usageError } from "@triarch/reporting";
import { checkIngress } from "./load-balancers.ts";
import { nodeFailoverMs } from "./node-failover.ts";
import { isAddressSetting, looksLikeUrl, parseReceivers } from "./notify-addresses.ts";
import { packRegistryFile } from "./private-registry.ts";
import { readSettingFile } from "./shared-files.ts";
import { checkSites } from "./sites.ts";
import { checkVirtualIp } from "./virtual-ip.ts";
import { SettingError } from "./setting-error.ts";

/** A lower-case DNS subdomain, as Kubernetes requires of node names. */
export function isDnsName(value: string): boolean {
  return value.length <= 200 && value.split(".").every((label) => /^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$/.test(label));
}

const isIp = (value: string): boolean => isIpv4(value) || isIpv6(value);

/** An address, a DNS name or a wildcard such as `*.example.test`. */
export function isCertificateName(value: string): boolean {
  return isIp(value) || isDnsName(value.toLowerCase().replace(/^\*\./, ""));
}

const isCount = (value: string): boolean => /^[1-9]\d{0,14}$/.test(value);

const isNetworkList = (value: string): boolean =>
  value.split(",").every((cidr) => parseIpRange(cidr.trim()) !== undefined);

/** Lists whose items cannot contain a comma. */
const splitNames: readonly SettingName[] = ["tls-san", "node-label", "node-taint"];
const joinedTypes: readonly SettingType[] = ["cidrs", "networks", "addresses", "pool", "levels"];

const formats: { readonly [Type in SettingType]?: readonly [expected: string, isValid: (value: string) => boolean] } = {
  name: ["a lower-case DNS name", isDnsName],
  names: ["a DNS name or an IP address", isCertificateName],
  ip: ["an IP address", isIp],
  port: ["a port from 1 to 65534", (value) => isCount(value) && Number(value) < 65_535],
  count: ["a positive integer", isCount],
  cidrs: ["a network of at least 16 addresses such as 10.96.0.0/16, or one of each IP family", isCidrList],
  networks: ["CIDRs such as 192.0.2.0/24,2001:db8::/64", isNetworkList],
  addresses: [
    "CIDRs such as 192.0.2.0/24,127.0.0.1/32, or primary",
    (value) => value === "primary" || isNetworkList(value),
  ],
  pool: [
    "CIDRs or ranges such as 192.0.2.200-192.0.2.250, nodes, virtual-ip, or none",
    (value) => parseLoadBalancerPool(value) !== undefined,
  ],
  duration: ["a duration such as 90s, 12h or 30d", (value) => value === "0" || (parseDurationMs(value) ?? -1) >= 0],
  time: [
    "a time in UTC such as 2027-01-31T12:00:00Z",
    (value) => /^[\d-]{10}T[\d:.]+Z$/.test(value) && Date.parse(value) > 0,
  ],
  boolean: ["true or false", (value) => value === "true" || value === "false"],
  pairs: ["KEY=VALUE", (value) => /^[^=\s]+=/.test(value)],
  levels: ["a log level such as info or info,raft=debug", isLogLevel],
};

/** The settings among commander's options. */
export function settingsFromFlags(options: object, names: readonly SettingName[]): Settings {
  const given = Object.entries(options).map(
    ([key, value]: [string, unknown]) => [key.replace(/[A-Z]/g, "-$&").toLowerCase(), value] as const,
  );
  const values = Object.fromEntries(
    given.filter(([key, value]) => value !== undefined && names.some((name) => name === key)),
  );
  return parseSettings(values, { names, prefix: "--", folder: "." });
}

/**
 * An empty value is kept: `mergeSettings` resets that setting to its default.
 * @param source.prefix precedes a key in messages
 * @param source.folder relative file names are resolved against it
 */
export function parseSettings(
  values: Readonly<Record<string, unknown>>,
  source: { readonly names: readonly SettingName[]; readonly prefix: string; readonly folder: string },
): Settings {
  const entries = Object.entries(values).map(([key, given]) => {
    const label = `${source.prefix}${key}`;
    const name = source.names.find((known) => known === key);
    if (name === undefined)
      throw usageError(`${label} is not a known key`, "keys are the flag names that --help lists");
    const parse = (value: unknown): string => parseValue(name, value, label, source.folder);
    const split = (value: unknown): unknown[] =>
      (splitNames.includes(name) || settingTable[name].type === "plugins") && typeof value === "string"
        ? value.split(",").map((item) => item.trim())
        : [value];
    return [
      name,
      isListSetting(name) ? [given].flat().flatMap(split).map(parse).filter(Boolean) : parse(joined(name, given)),
    ] as const;
  });
  return Object.fromEntries(entries);
}

/** A setting that holds several items with commas between them may be a list in a file. */
function joined(name: SettingName, given: unknown): unknown {
  const isTextList = Array.isArray(given) && given.every((item) => typeof item === "string");
  return isTextList && joinedTypes.includes(settingTable[name].type) ? given.join(",") : given;
}

function parseValue(name: SettingName, given: unknown, label: string, folder: string): string {
  if (typeof given !== "string" && typeof given !== "boolean") throw usageError(`${label} must be a single value`);
  const value = String(given);
  if (value === "") return value;
  if (isAddressSetting(name) && looksLikeUrl(value))
    throw usageError(
      `${label} must be a file that contains the URL, because the URL is a secret`,
      `or leave it out, and run \`triarch config set ${name} URL\` once the cluster runs`,
    );
  const { type, choices } = settingTable[name];
  const [expected, isValid] = formats[type] ?? [choices?.join(" or "), () => choices?.includes(value) ?? true];
  if (!isValid(value)) throw usageError(`${label} must be ${expected}, not ${JSON.stringify(value)}`);
  if (type === "ip") return canonicalAddress(value) ?? value;
  return type === "file" || type === "files" || type === "directory" ? resolve(folder, value) : value;
}

/**
 * @param stored undefined at the first start
 * @throws OperationError when a fixed setting would change or the result is inconsistent
 */
export function mergeSettings(stored: Settings | undefined, given: Settings): Settings {
  const merged: Settings = Object.fromEntries(
    Object.entries({ ...stored, ...given }).filter(([, value]) => value.length > 0),
  );
  for (const name of settingNames.filter((key) => settingTable[key].fixed)) {
    if (stored === undefined || setting(stored, name) === setting(merged, name)) continue;
    const current = setting(stored, name) || "the default";
    throw usageError(
      `--${name} cannot change from ${current} to ${setting(merged, name)}`,
      "omit the flag; nothing was changed",
    );
  }
  checkConsistency(merged);
  return merged;
}

/** A cluster stores these when it is founded, so that an upgrade does not turn them on. */
export const newClusterSettings: Settings = { "volume-standby": "60s" };

function checkConsistency(settings: Settings): void {
  const {
    clusterCidr,
    serviceCidr,
    nodeCidrMaskSize: maskSize = 24,
    certificateLifetimeMs,
    watchdogDevice,
  } = typedSettings(settings);
  const ranges = (cidrs: readonly string[]) => cidrs.flatMap((cidr) => parseIpRange(cidr) ?? []);
  for (const pods of ranges(clusterCidr)) {
    const services = ranges(serviceCidr).find(({ family }) => family === pods.family);
    if (
      services !== undefined &&
      pods.first < services.first + services.size &&
      services.first < pods.first + pods.size
    ) {
      throw new SettingError({ names: ["cluster-cidr", "service-cidr"] }, "--cluster-cidr and --service-cidr overlap");
    }
    if (pods.family === "IPv4" && (maskSize > 30 || pods.size < 2 ** (32 - maskSize))) {
      throw new SettingError(
        { names: ["node-cidr-mask-size", "cluster-cidr"] },
        `--node-cidr-mask-size ${maskSize} must be between the prefix length of --cluster-cidr and 30`,
      );
    }
  }
  if (parsePortRange(setting(settings, "service-node-port-range")) === undefined)
    throw new SettingError(
      { names: ["service-node-port-range"] },
      "--service-node-port-range must be a range of ports, such as 30000-32767",
    );
  if (certificateLifetimeMs < 10_000)
    throw new SettingError({ names: ["certificate-lifetime"] }, "--certificate-lifetime must be at least 10s");
  const failoverMs = nodeFailoverMs(settings);
  if (failoverMs !== undefined && (failoverMs < 5_000 || failoverMs > 300_000))
    throw new SettingError(
      { names: ["node-failover"] },
      "--node-failover must be between 5s and 5m",
      "use 10s, or 0 to turn it off",
    );
  const { volumeStandbyMs } = typedSettings(settings);
  if (volumeStandbyMs > 0 && volumeStandbyMs < volumeStandby.lagMinMs)
    throw new SettingError(
      { names: ["volume-standby"] },
      "--volume-standby must be at least 15s",
      "use 60s, or 0 to turn it off",
    );
  if (watchdogDevice?.startsWith("/") === false && watchdogDevice !== "softdog")
    throw new SettingError(
      { names: ["watchdog-device"] },
      "--watchdog-device must be softdog or an absolute path, such as /dev/watchdog",
    );
  if (!settings["image-credential-provider-config"] !== !settings["image-credential-provider-bin-dir"])
    throw new SettingError(
      { names: ["image-credential-provider-config", "image-credential-provider-bin-dir"] },
      "--image-credential-provider-config and --image-credential-provider-bin-dir need each other",
    );
  const oidc = givenWith(settings, "oidc-");
  const usesOidc = oidc.length > 0;
  if (usesOidc && !(settings["oidc-issuer-url"] && settings["oidc-client-id"]))
    throw new SettingError({ names: oidc }, "OIDC needs both --oidc-issuer-url and --oidc-client-id");
  if (usesOidc && settings["authentication-config"])
    throw new SettingError(
      { names: ["authentication-config"] },
      "--authentication-config cannot be combined with --oidc-* flags",
      "list the issuer in the file",
    );
  checkWebhooks(settings);
  checkAdmission(settings);
  checkVirtualIp(settings);
  checkIngress(settings);
  checkSites(settings);
}

function givenWith(settings: Settings, prefix: string): SettingName[] {
  return settingNames.filter((name) => name.startsWith(prefix) && name in settings);
}

function checkWebhooks(settings: Settings): void {
  for (const prefix of ["authentication-token-webhook", "authorization-webhook"] as const) {
    const [given] = givenWith(settings, prefix);
    if (given !== undefined && !settings[`${prefix}-config-file`])
      throw new SettingError({ names: [given] }, `--${given} needs --${prefix}-config-file`);
  }
  if (settings["authorization-config"] && settings["authorization-webhook-config-file"]) {
    const message = "--authorization-config cannot be combined with --authorization-webhook-* flags";
    throw new SettingError({ names: ["authorization-config"] }, message, "list the webhook in the file");
  }
}

function checkAdmission(settings: Settings): void {
  const enable = typedSettings(settings).enableAdmissionPlugins;
  const problem = admissionChoiceProblem({ enable, disable: typedSettings(settings).disableAdmissionPlugins });
  if (problem !== undefined)
    throw new SettingError(
      { names: [`${problem.list}-admission-plugins`], item: problem.plugin },
      `--${problem.list}-admission-plugins ${problem.message}`,
    );
  if (enable.includes("EventRateLimit") && !settings["admission-control-config-file"])
    throw new SettingError(
      { names: ["enable-admission-plugins"], item: "EventRateLimit" },
      "EventRateLimit needs its limits in --admission-control-config-file",
    );
}

function isCidrList(value: string): boolean {
  const families = value.split(",").map((cidr) => {
    const range = parseIpRange(cidr);
    return range !== undefined && range.size >= 16n && range.first === addressBits(cidr.split("/")[0] ?? "")
      ? range.family
      : undefined;
  });
  return !families.includes(undefined) && new Set(families).size === families.length;
}

function isLogLevel(value: string): boolean {
  try {
    parseLogLevels(value);
    return true;
  } catch {
    return false;
  }
}

/** @throws OperationError when a setting names a file that cannot be read or is too large, or an invalid registries.yaml */
export async function requireFiles(settings: Settings, { platform }: WithPlatform): Promise<void> {
  for (const name of settingNames.filter((key) => settingTable[key].type.startsWith("file"))) {
    for (const file of settingList(settings, name)) {
      await platform.files.access(file, constants.R_OK).catch(() => {
        throw new OperationError("unreadable", `--${name}: cannot read ${file}`, {
          remedy: `correct the path, or clear the setting with --${name} ""`,
        });
      });
      if (name === "private-registry")
        await packRegistryFile(platform, file, await readSettingFile(platform, name, file));
      else if (isAddressSetting(name)) parseReceivers(name, await readSettingFile(platform, name, file));
      else
        await readUserFile(file, { platform }).catch((error: unknown) => {
          throw usageError(`--${name}: ${messageOf(error)}`);
        });
    }
  }
}
