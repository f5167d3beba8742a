// The `authentication`, `authorization` and `admission` sections of a server's configuration.
import { messageOf } from "@triarch/base";
import { loadAdmission, loadAuthentication, loadAuthorization } from "../configuration/access-control.ts";
import { defaultIssuer } from "../identity/identity.ts";
import { UsageError } from "../usage-error.ts";
import { accessOptions, type AccessOptions } from "./access-options.ts";
import type { ServerConfig } from "./config-schema.ts";
import type { ConfigSource } from "./config-source.ts";

/** Also validates the referenced files, so that an error is reported before the store starts. @throws UsageError */
export async function readAccess(source: ConfigSource, config: ServerConfig): Promise<AccessOptions> {
  const { authentication = {}, authorization = {} } = config;
  for (const [name, section] of Object.entries({ authentication, authorization })) {
    const stray = Object.keys(section).find((key) => key.startsWith("webhook"));
    if (section.webhookConfigFile === undefined && stray !== undefined)
      source.fail(`${name}.${stray}`, "needs webhookConfigFile");
  }
  const options = accessOptions(config, (file) => source.resolve(file));
  if (authentication.configFile !== undefined && config.oidc !== undefined)
    source.fail("authentication.configFile", "cannot be combined with oidc; list the issuer in the file");
  if (authorization.configFile !== undefined && authorization.webhookConfigFile !== undefined)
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
