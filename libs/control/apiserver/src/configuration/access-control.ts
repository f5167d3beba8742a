// Loads the files that configure authentication, authorization and admission. Schemas and CEL load only when needed.
import { admissionChoiceProblem, type AdmissionPluginChoice, enabledAdmissionPlugins } from "@triarch/apimachinery";
import type { Platform } from "@triarch/platform";
import type { AdmissionSettings } from "../admission/plugins.ts";
import type { AuthorizerStep } from "../identity/authorizer-chain.ts";
import type { AuthenticationConfiguration } from "../identity/configured-tokens.ts";
import type { ReviewVersion } from "../identity/review-webhook.ts";
import { readWebhookKubeconfig } from "../identity/webhook-kubeconfig.ts";
import { UsageError } from "../usage-error.ts";

/** A webhook as Kubernetes' older flags describe it. The version defaults to v1beta1, as in Kubernetes. */
interface WebhookOptions {
  readonly configFile: string;
  readonly version?: ReviewVersion | undefined;
}

export interface AuthenticationOptions {
  /** False rejects every request without credentials, whatever `configFile` allows. */
  readonly anonymous?: boolean | undefined;
  /** The certificates of nodes and components that begin before this time are rejected. */
  readonly componentsSinceMs?: number | undefined;
  readonly configFile?: string | undefined;
  readonly webhook?: (WebhookOptions & { readonly cacheTtlMs?: number | undefined }) | undefined;
}

export interface AuthorizationOptions {
  readonly configFile?: string | undefined;
  /** Consulted after RBAC. Ignored with `configFile`. */
  readonly webhook?:
    | (WebhookOptions & {
        readonly authorizedTtlMs?: number | undefined;
        readonly unauthorizedTtlMs?: number | undefined;
      })
    | undefined;
}

export interface AdmissionOptions extends AdmissionPluginChoice {
  readonly configFile?: string | undefined;
}

/** Called with each file that the result depends on, before the file is read. */
type BeforeRead = (path: string) => void;

const tokenReviewTimeoutMs = 10_000;
const accessReviewTimeoutMs = 30_000;

/** @throws Error that names the file and the field */
export async function loadAuthentication(
  platform: Platform,
  { anonymous, configFile, webhook }: AuthenticationOptions,
  serviceAccountIssuer: string,
  beforeRead: BeforeRead,
): Promise<AuthenticationConfiguration> {
  let configuration: AuthenticationConfiguration = { issuers: [], anonymousPaths: undefined };
  if (configFile !== undefined) {
    const { readAuthenticationFile } = await import("./authentication-file.ts");
    beforeRead(configFile);
    configuration = await readAuthenticationFile(platform, configFile, serviceAccountIssuer);
  }
  if (anonymous === false) configuration = { ...configuration, anonymousPaths: [] };
  if (webhook === undefined) return configuration;
  const { version = "v1beta1", cacheTtlMs = 120_000 } = webhook;
  const access = await readWebhookKubeconfig(platform, webhook.configFile, beforeRead);
  return { ...configuration, webhook: { name: "token", access, version, cacheTtlMs, timeoutMs: tokenReviewTimeoutMs } };
}

/** @throws Error that names the file and the field */
export async function loadAuthorization(
  platform: Platform,
  { configFile, webhook }: AuthorizationOptions,
  beforeRead: BeforeRead,
): Promise<readonly AuthorizerStep[]> {
  if (configFile !== undefined) {
    const { readAuthorizationFile } = await import("./authorization-file.ts");
    beforeRead(configFile);
    return readAuthorizationFile(platform, configFile, beforeRead);
  }
  if (webhook === undefined) return ["RBAC"];
  const { version = "v1beta1", authorizedTtlMs = 300_000, unauthorizedTtlMs = 30_000 } = webhook;
  return [
    "RBAC",
    {
      name: "default",
      access: await readWebhookKubeconfig(platform, webhook.configFile, beforeRead),
      version,
      timeoutMs: accessReviewTimeoutMs,
      authorizedTtlMs,
      unauthorizedTtlMs,
      failurePolicy: "NoOpinion",
      conditions: [],
    },
  ];
}

/** @throws Error that names the file and the field */
export async function loadAdmission(platform: Platform, options: AdmissionOptions): Promise<AdmissionSettings> {
  const problem = admissionChoiceProblem(options);
  if (problem !== undefined) throw new UsageError(`admission.${problem.list} ${problem.message}`);
  const enabled = enabledAdmissionPlugins(options);
  const { configFile } = options;
  const configuration =
    configFile === undefined
      ? {}
      : await (await import("./admission-file.ts")).readAdmissionFile(platform, configFile, enabled);
  if (enabled.has("EventRateLimit") && configuration.eventLimits === undefined) {
    throw new UsageError("EventRateLimit is enabled, but has no limits; add them to the admission configuration file");
  }
  return { ...configuration, enabled };
}
