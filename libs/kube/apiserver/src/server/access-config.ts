// The `authentication`, `authorization` and `admission` sections of a master's configuration.
import { parseDurationMs } from "@triarch/base";
import type { Platform } from "@triarch/platform";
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
import type { ConfigReader, Section } from "./config.ts";

export interface AccessOptions {
  readonly authentication?: AuthenticationOptions | undefined;
  readonly authorization?: AuthorizationOptions | undefined;
  readonly admission?: AdmissionOptions | undefined;
}

const webhookKeys = ["configFile", "webhookConfigFile", "webhookVersion"];

/** Also validates the referenced files, so that an error is reported before the store starts. @throws UsageError */
export async function readAccess(
  platform: Platform,
  reader: ConfigReader,
  root: Section,
  issuer = defaultIssuer,
): Promise<AccessOptions> {
  const authentication = new Keys(reader, root, "authentication", [...webhookKeys, "webhookCacheTtl"]);
  const authorization = new Keys(reader, root, "authorization", [
    ...webhookKeys,
    "webhookAuthorizedTtl",
    "webhookUnauthorizedTtl",
  ]);
  const admission = new Keys(reader, root, "admission", ["enable", "disable", "configFile"]);
  const [tokenWebhook, accessWebhook] = [authentication.webhook(), authorization.webhook()];
  const options = {
    authentication: {
      configFile: authentication.path("configFile"),
      webhook: tokenWebhook && { ...tokenWebhook, cacheTtlMs: authentication.durationMs("webhookCacheTtl") },
    },
    authorization: {
      configFile: authorization.path("configFile"),
      webhook: accessWebhook && {
        ...accessWebhook,
        authorizedTtlMs: authorization.durationMs("webhookAuthorizedTtl"),
        unauthorizedTtlMs: authorization.durationMs("webhookUnauthorizedTtl"),
      },
    },
    admission: {
      enable: admission.list("enable"),
      disable: admission.list("disable"),
      configFile: admission.path("configFile"),
    },
  };
  if (options.authentication.configFile !== undefined && root["oidc"] !== undefined) {
    reader.fail("authentication.configFile", "cannot be combined with oidc; list the issuer in the file");
  }
  if (options.authorization.configFile !== undefined && accessWebhook !== undefined) {
    reader.fail("authorization.configFile", "cannot be combined with webhookConfigFile; list the webhook in the file");
  }
  try {
    await loadAuthentication(platform, options.authentication, issuer, () => undefined);
    await loadAuthorization(platform, options.authorization, () => undefined);
    await loadAdmission(platform, options.admission);
  } catch (error) {
    throw new UsageError((error as Error).message, { cause: error });
  }
  return options;
}

/** The keys of one optional section. */
class Keys {
  readonly #reader: ConfigReader;
  readonly #name: string;
  readonly #given: Section;

  constructor(reader: ConfigReader, root: Section, name: string, known: readonly string[]) {
    this.#reader = reader;
    this.#name = name;
    this.#given = root[name] === undefined ? {} : reader.section(root, name, known);
  }

  path(key: string): string | undefined {
    const text = this.#text(key);
    return text && this.#reader.resolve(text);
  }

  list(key: string): readonly string[] {
    const isEmpty = [this.#given[key] ?? []].flat().length === 0;
    return isEmpty ? [] : this.#reader.texts(this.#given, `${this.#name}.${key}`);
  }

  durationMs(key: string): number | undefined {
    const text = this.#text(key);
    if (text === undefined) return undefined;
    return text === "0" ? 0 : (parseDurationMs(text) ?? this.#fail(key, "must be a duration such as 30s or 5m"));
  }

  webhook(): { readonly configFile: string; readonly version: ReviewVersion | undefined } | undefined {
    const [configFile, version] = [this.path("webhookConfigFile"), this.#text("webhookVersion")];
    if (configFile === undefined) {
      const stray = Object.keys(this.#given).find((key) => key.startsWith("webhook"));
      return stray === undefined ? undefined : this.#fail(stray, "needs webhookConfigFile");
    }
    if (version === undefined || version === "v1" || version === "v1beta1") return { configFile, version };
    return this.#fail("webhookVersion", "must be v1 or v1beta1");
  }

  #text(key: string): string | undefined {
    return this.#reader.optionalText(this.#given, `${this.#name}.${key}`);
  }

  #fail(key: string, why: string): never {
    return this.#reader.fail(`${this.#name}.${key}`, why);
  }
}
