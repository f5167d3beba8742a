// The service account that a provider with `tokenAttributes` is given, and the pods that may share its response.
import { hash } from "node:crypto";
import type { Pod, ServiceAccount } from "@triarch/apimachinery";
import { resourceRefs, type KubeClient } from "@triarch/client";
import type { ConfigSource } from "../../containers/config-source.ts";
import type { ProviderConfig } from "./provider-config.ts";

export interface IdentitySources {
  readonly client: Pick<KubeClient, "get">;
  readonly source: Pick<ConfigSource, "token">;
}

export interface PodIdentity {
  /** Pods with the same scope share cached credentials. */
  readonly scope: string;
  /** Fields of the CredentialProviderRequest. */
  readonly fields: {
    readonly serviceAccountToken?: string;
    readonly serviceAccountAnnotations?: Readonly<Record<string, string>>;
  };
}

const nodeIdentity: PodIdentity = { scope: "", fields: {} };
/** The default of a TokenRequest. */
const tokenLifetimeSeconds = 3_600;

/** @returns undefined if the provider does not serve this pod: it lacks a service account or a required annotation */
export async function identityOf(
  { client, source }: IdentitySources,
  attributes: ProviderConfig["tokenAttributes"],
  pod: Pod,
): Promise<PodIdentity | undefined> {
  if (attributes === undefined) return nodeIdentity;
  const key = { namespace: pod.metadata?.namespace ?? "", name: pod.spec?.serviceAccountName ?? "" };
  if (key.name === "") return attributes.requireServiceAccount ? undefined : nodeIdentity;
  const { uid, annotations = {} } =
    (await client.get<ServiceAccount>(resourceRefs.serviceAccounts, key)).metadata ?? {};
  const { requiredServiceAccountAnnotationKeys: required, optionalServiceAccountAnnotationKeys: optional } = attributes;
  if (!required.every((name) => Object.hasOwn(annotations, name))) return undefined;
  const passed = Object.entries(annotations).filter(([name]) => required.includes(name) || optional.includes(name));
  const audience = attributes.serviceAccountTokenAudience;
  const token = await source.token(pod, { audience, expirationSeconds: tokenLifetimeSeconds });
  const parts = [key, uid, passed, attributes.cacheType === "Token" ? token : ""];
  return {
    scope: hash("sha256", JSON.stringify(parts)),
    fields: {
      serviceAccountToken: token,
      ...(passed.length > 0 && { serviceAccountAnnotations: Object.fromEntries(passed) }),
    },
  };
}
