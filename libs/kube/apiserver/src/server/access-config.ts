// The `authentication`, `authorization` and `admission` sections of a master's configuration.
import { messageOf } from "@triarch/base";
import {
  type AdmissionOptions,
  type AuthenticationOptions,
  type AuthorizationOptions,
  loadAdmission,
  loadAuthentication,
  loadAuthorization,
} from "../configuration/access-control.ts";
import { defaultIssuer } from "../identity/identity.ts";
import type { ReviewVersion } from "../identity/review-webhook.ts";
import { UsageError } from "../usage-error.ts";
import type { MasterConfig } from "./config-schema.ts";
import type { ConfigSource } from "./config-source.ts";

export interface AccessOptions {
  readonly authentication?: AuthenticationOptions | undefined;
  readonly authorization?: AuthorizationOptions | undefined;
  readonly admission?: AdmissionOptions | undefined;
}

/** Also validates the referenced files, so that an error is reported before the store starts. @throws UsageError */
export async function readAccess(source: ConfigSource, config: MasterConfig): Promise<AccessOptions> {
  const { authentication = {}, authorization = {}, admission = {} } = config;
  const pathOf = (file: string | undefined): string | undefined => file && source.resolve(file);
  const tokenWebhook = webhookOf(source, "authentication", authentication);
  const accessWebhook = webhookOf(source, "authorization", authorization);
  const options = {
    authentication: {
      anonymous: authentication.anonymous,
      componentsSinceMs: authentication.componentsSinceMs,
      configFile: pathOf(authentication.configFile),
      webhook: tokenWebhook && { ...tokenWebhook, cacheTtlMs: authentication.webhookCacheTtl },
    },
    authorization: {
      configFile: pathOf(authorization.configFile),
      webhook: accessWebhook && {
        ...accessWebhook,
        authorizedTtlMs: authorization.webhookAuthorizedTtl,
        unauthorizedTtlMs: authorization.webhookUnauthorizedTtl,
      },
    },
    admission: {
      enable: admission.enable ?? [],
      disable: admission.disable ?? [],
      configFile: pathOf(admission.configFile),
    },
  };
  if (authentication.configFile !== undefined && config.oidc !== undefined)
    source.fail("authentication.configFile", "cannot be combined with oidc; list the issuer in the file");
  if (authorization.configFile !== undefined && accessWebhook !== undefined)
    source.fail("authorization.configFile", "cannot be combined with webhookConfigFile; list the webhook in the file");
  const { platform } = source;
  const issuer = config.serviceAccounts?.issuer ?? defaultIssuer;
  try {
    await loadAuthentication(platform, options.authentication, issuer, () => undefined);
    await loadAuthorization(platform, options.authorization, () => undefined);
    await loadAdmission(platform, options.admission);
  } catch (error) {
    throw new UsageError(messageOf(error), { cause: error });
  }
  return options;
}

function webhookOf(
  source: ConfigSource,
  name: string,
  section: NonNullable<MasterConfig["authentication" | "authorization"]>,
): { readonly configFile: string; readonly version: ReviewVersion | undefined } | undefined {
  const { webhookConfigFile, webhookVersion: version } = section;
  if (webhookConfigFile !== undefined) return { configFile: source.resolve(webhookConfigFile), version };
  const stray = Object.keys(section).find((key) => key.startsWith("webhook"));
  return stray === undefined ? undefined : source.fail(`${name}.${stray}`, "needs webhookConfigFile");
}
