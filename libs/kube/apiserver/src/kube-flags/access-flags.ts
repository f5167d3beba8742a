// kube-apiserver's flags for authentication, authorization and admission.
import { admissionChoiceProblem } from "@triarch/apimachinery";
import { type OidcSettings, parseTokenFile } from "@triarch/auth/internal";
import { parseDurationMs } from "@triarch/base";
import type { Platform } from "@triarch/platform";
import type { AdmissionOptions, AuthenticationOptions, AuthorizationOptions } from "../configuration/access-control.ts";
import type { MasterOptions } from "../server/master.ts";
import { readFlagFile } from "./flag-files.ts";
import type { KubeFlags } from "./flags.ts";

type AccessOptions = Pick<MasterOptions, "tokens" | "oidc" | "authentication" | "authorization" | "admission">;

const reviewVersions = ["v1", "v1beta1"] as const;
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
    authentication,
    authorization: readAuthorization(flags),
    admission: readAdmission(flags),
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
  return {
    issuerUrl,
    clientId: flags.required("oidc-client-id"),
    caPem: await readFlagFile(platform, flags, "oidc-ca-file"),
    usernameClaim: flags.text("oidc-username-claim"),
    usernamePrefix: flags.text("oidc-username-prefix"),
    groupsClaim: flags.text("oidc-groups-claim"),
    groupsPrefix: flags.text("oidc-groups-prefix"),
    requiredClaims: Object.fromEntries(claims),
    signingAlgorithms: algorithms.length === 0 ? undefined : algorithms,
  };
}

function readAuthentication(flags: KubeFlags): AuthenticationOptions {
  const configFile = flags.text("authentication-config");
  const prefix = "authentication-token-webhook-";
  const webhookFile = flags.text(`${prefix}config-file`);
  if (webhookFile === undefined) {
    flags.rejectUnread(`needs --${prefix}config-file`, prefix);
    return { configFile };
  }
  const version = flags.choice(`${prefix}version`, reviewVersions);
  return { configFile, webhook: { configFile: webhookFile, version, cacheTtlMs: ttlMs(flags, `${prefix}cache-ttl`) } };
}

/** The Node authorizer and RBAC always run. Without either flag, kube-apiserver would allow everything. */
function readAuthorization(flags: KubeFlags): AuthorizationOptions {
  const configFile = flags.text("authorization-config");
  const modes = flags.list("authorization-mode");
  const prefix = "authorization-webhook-";
  const others = modes.filter((mode) => mode !== "Node").join();
  if (configFile !== undefined && modes.length > 0)
    flags.fail("authorization-config", "cannot be combined with --authorization-mode; remove one");
  if (configFile === undefined && others !== "RBAC" && others !== "RBAC,Webhook")
    flags.fail("authorization-mode", "must be RBAC or RBAC,Webhook on triarch, with or without Node");
  if (!modes.includes("Webhook")) {
    flags.rejectUnread("needs Webhook in --authorization-mode", prefix);
    return { configFile };
  }
  return {
    webhook: {
      configFile: flags.required(`${prefix}config-file`),
      version: flags.choice(`${prefix}version`, reviewVersions),
      authorizedTtlMs: ttlMs(flags, `${prefix}cache-authorized-ttl`),
      unauthorizedTtlMs: ttlMs(flags, `${prefix}cache-unauthorized-ttl`),
    },
  };
}

function readAdmission(flags: KubeFlags): AdmissionOptions {
  const choice = { enable: flags.list("enable-admission-plugins"), disable: flags.list("disable-admission-plugins") };
  const problem = admissionChoiceProblem(choice);
  if (problem !== undefined) flags.fail(`${problem.list}-admission-plugins`, problem.message);
  return { ...choice, configFile: flags.text("admission-control-config-file") };
}

function ttlMs(flags: KubeFlags, name: string): number | undefined {
  const text = flags.text(name);
  if (text === undefined) return undefined;
  return text === "0" ? 0 : (parseDurationMs(text) ?? flags.fail(name, "must be a duration such as 30s or 5m"));
}
