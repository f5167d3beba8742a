// The server's options for the sections `authentication`, `authorization` and `admission`, from a file or from flags.
import type { AdmissionOptions, AuthenticationOptions, AuthorizationOptions } from "../configuration/access-control.ts";
import type { ServerConfig } from "./config-schema.ts";

export interface AccessOptions {
  readonly authentication: AuthenticationOptions;
  readonly authorization: AuthorizationOptions;
  readonly admission: AdmissionOptions;
}

export function accessOptions(
  { authentication = {}, authorization = {}, admission = {} }: Pick<ServerConfig, keyof AccessOptions>,
  resolve: (file: string) => string,
): AccessOptions {
  const pathOf = (file: string | undefined): string | undefined => file && resolve(file);
  const webhookOf = ({ webhookConfigFile: file, webhookVersion: version }: typeof authentication) =>
    file === undefined ? undefined : { configFile: resolve(file), version };
  const [tokenWebhook, accessWebhook] = [webhookOf(authentication), webhookOf(authorization)];
  return {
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
}
