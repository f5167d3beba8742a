// The secrets and tokens that a driver gets with a call.
import { timeText, type CSIDriverSpec, type Pod, type SecretReference } from "@triarch/apimachinery";
import { utf8Text } from "@triarch/base";
import { ConfigError, type ConfigSource } from "../../containers/config-source.ts";
import { contextPrefix } from "./csi-volume.ts";

type Strings = Readonly<Record<string, string>>;

const defaultTokenSeconds = 3_600;

/** @throws ConfigError if the Secret does not exist */
export async function secretsOf(source: ConfigSource, reference: SecretReference | undefined): Promise<Strings> {
  if (reference === undefined) return {};
  const { namespace = "", name = "" } = reference;
  const values = await source.secret(namespace, name);
  if (values === undefined) throw new ConfigError(`secret "${name}" not found in namespace "${namespace}"`);
  return Object.fromEntries([...values].map(([key, value]) => [key, utf8Text(value)]));
}

/** The pod's tokens for the driver's `tokenRequests`, as one entry of JSON by audience. */
export async function tokensOf(source: ConfigSource, pod: Pod, driver: CSIDriverSpec | undefined): Promise<Strings> {
  const entries: [string, object][] = [];
  for (const { audience, expirationSeconds = defaultTokenSeconds } of driver?.tokenRequests ?? []) {
    const token = await source.token(pod, { expirationSeconds, ...(audience === "" ? {} : { audience }) });
    entries.push([audience, { token, expirationTimestamp: expiryOf(token) }]);
  }
  if (entries.length === 0) return {};
  return { [`${contextPrefix}serviceAccount.tokens`]: JSON.stringify(Object.fromEntries(entries)) };
}

function expiryOf(token: string): string {
  const claims = JSON.parse(Buffer.from(token.split(".")[1] ?? "", "base64url").toString()) as {
    readonly exp: number;
    /** The requested expiry of a token whose lifetime the API server has extended. */
    readonly "kubernetes.io"?: { readonly warnafter?: number };
  };
  return timeText((claims["kubernetes.io"]?.warnafter ?? claims.exp) * 1000);
}
