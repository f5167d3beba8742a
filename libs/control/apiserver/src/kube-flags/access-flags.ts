// kube-apiserver's flags for authentication, authorization and admission.
import {
  admissionChoiceProblem,
  sectionKeys,
  settingTable,
  type ConfigSection,
  type SettingName,
} from "@triarch/apimachinery";
import { type OidcSettings, parseTokenFile } from "@triarch/auth";
import { parseDurationMs } from "@triarch/base";
import type { Platform } from "@triarch/platform";
import { accessOptions } from "../server/access-options.ts";
import type { ServerConfig } from "../server/config-schema.ts";
import type { ServerOptions } from "../server/server.ts";
import { readFlagFile } from "./flag-files.ts";
import type { KubeFlags } from "./flags.ts";

type AccessOptions = Pick<ServerOptions, "tokens" | "oidc" | "authentication" | "authorization" | "admission">;

type Section<Name extends ConfigSection> = NonNullable<ServerConfig[Name]>;

const signingAlgorithm = /^[REP]S(256|384|512)$/;

export async function readAccessFlags(platform: Platform, flags: KubeFlags): Promise<AccessOptions> {
  const tokens = await readFlagFile(platform, flags, "token-auth-file");
  const oidc = await readOidc(platform, flags);
  const authentication = readAuthentication(flags);
  if (oidc !== undefined && authentication.configFile !== undefined)
    flags.fail("authentication-config", "cannot be combined with --oidc-issuer-url; list the issuer in the file");
  return {
    tokens: tokens === undefined ? [] : parseTokenFile(tokens, flags.required("token-auth-file")),
    oidc,
    ...accessOptions(
      { authentication, authorization: readAuthorization(flags), admission: readAdmission(flags) },
      (file) => file,
    ),
  };
}

async function readOidc(platform: Platform, flags: KubeFlags): Promise<OidcSettings | undefined> {
  const issuerUrl = flags.text("oidc-issuer-url");
  if (issuerUrl === undefined) return void flags.rejectUnread("needs --oidc-issuer-url", "oidc-");
  if (URL.parse(issuerUrl)?.protocol !== "https:") flags.fail("oidc-issuer-url", "must be an https URL");
  const algorithms = flags.list("oidc-signing-algs");
  if (!algorithms.every((name) => signingAlgorithm.test(name)))
    flags.fail("oidc-signing-algs", "must list RS, ES or PS followed by 256, 384 or 512");
  const claims = flags.all("oidc-required-claim").map((pair): [string, string] => {
    const [, claim, value = ""] = /^([^=]+)=(.*)$/s.exec(pair) ?? [];
    return [claim?.trim() ?? flags.fail("oidc-required-claim", "must be CLAIM=VALUE"), value.trim()];
  });
  const { caFile: _, ...section } = readSection(flags, "oidc");
  return {
    ...section,
    issuerUrl,
    clientId: flags.required("oidc-client-id"),
    caPem: await readFlagFile(platform, flags, "oidc-ca-file"),
    requiredClaims: Object.fromEntries(claims),
    signingAlgorithms: algorithms.length === 0 ? undefined : algorithms,
  };
}

function readAuthentication(flags: KubeFlags): Section<"authentication"> {
  const prefix = "authentication-token-webhook-";
  if (flags.text(`${prefix}config-file`) === undefined) flags.rejectUnread(`needs --${prefix}config-file`, prefix);
  return readSection(flags, "authentication");
}

/** The Node authorizer and RBAC always run. Without either flag, kube-apiserver would allow everything. */
function readAuthorization(flags: KubeFlags): Section<"authorization"> {
  const configFile = flags.text("authorization-config");
  const modes = flags.list("authorization-mode");
  const prefix = "authorization-webhook-";
  const others = modes.filter((mode) => mode !== "Node").join();
  if (configFile !== undefined && modes.length > 0)
    flags.fail("authorization-config", "cannot be combined with --authorization-mode; remove one");
  if (configFile === undefined && others !== "RBAC" && others !== "RBAC,Webhook")
    flags.fail("authorization-mode", "must be RBAC or RBAC,Webhook on triarch, with or without Node");
  if (modes.includes("Webhook")) flags.required(`${prefix}config-file`);
  else flags.rejectUnread("needs Webhook in --authorization-mode", prefix);
  return readSection(flags, "authorization");
}

function readAdmission(flags: KubeFlags): Section<"admission"> {
  const section = readSection(flags, "admission");
  const problem = admissionChoiceProblem({ enable: section.enable ?? [], disable: section.disable ?? [] });
  if (problem !== undefined) flags.fail(`${problem.list}-admission-plugins`, problem.message);
  return section;
}

/** The flags of a section, as the configuration file would have them. */
function readSection<Name extends ConfigSection>(flags: KubeFlags, section: Name): Section<Name> {
  return Object.fromEntries(
    sectionKeys(section).map(([key, name]) => [key, readSetting(flags, name)]),
  ) as Section<Name>;
}

function readSetting(flags: KubeFlags, name: SettingName): unknown {
  const { type, choices } = settingTable[name];
  if (choices !== undefined) return flags.choice(name, choices);
  if (type === "duration") return ttlMs(flags, name);
  return type === "plugins" || type === "strings" ? flags.list(name) : flags.text(name);
}

function ttlMs(flags: KubeFlags, name: string): number | undefined {
  const text = flags.text(name);
  if (text === undefined) return undefined;
  return text === "0" ? 0 : (parseDurationMs(text) ?? flags.fail(name, "must be a duration such as 30s or 5m"));
}
