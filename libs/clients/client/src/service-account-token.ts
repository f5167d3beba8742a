// Obtains tokens of one service account through the TokenRequest API.
import type { TokenRequestSpec } from "@triarch/apimachinery";
import type { Clock } from "@triarch/base";
import { resourceRefs } from "./resource-refs.ts";
import { ApiError, TransportError, type KubeClient, type KubeObject } from "./types.ts";

/** Supplies the bearer token of each request. */
export interface TokenSource {
  current(): Promise<string>;
  /** A server has responded to this token with 401. */
  rejected(token: string): void;
}

export interface ServiceAccountKey {
  readonly namespace: string;
  readonly name: string;
}

interface TokenRequest extends KubeObject {
  readonly spec: TokenRequestSpec;
  readonly status?: { readonly token?: string };
}

const lifetimeSeconds = 3_600;
const renewAfterMs = 0.8 * lifetimeSeconds * 1_000;

/** Creates the account if it is missing. Concurrent callers share one request, and a failure is not cached. */
export function serviceAccountToken(client: KubeClient, account: ServiceAccountKey, clock: Clock): TokenSource {
  let cached: { readonly token: string; readonly renewAtMs: number } | undefined;
  let inFlight: Promise<string> | undefined;

  async function request(): Promise<string> {
    const tokenRequest: TokenRequest = {
      apiVersion: "authentication.k8s.io/v1",
      kind: "TokenRequest",
      spec: { audiences: [], expirationSeconds: lifetimeSeconds },
    };
    const response = await client.createSubresource<TokenRequest>(
      resourceRefs.serviceAccounts,
      account,
      "token",
      tokenRequest,
    );
    const token = response.status?.token;
    if (token === undefined) throw new Error(`the API returned no token for ${account.namespace}/${account.name}`);
    cached = { token, renewAtMs: clock.monotonicMs() + renewAfterMs };
    return token;
  }

  async function obtain(): Promise<string> {
    try {
      return await request().catch(async (error: unknown) => {
        if (!(error instanceof ApiError) || error.code !== 404) throw error;
        await ensureServiceAccount(client, account);
        return request();
      });
    } catch (error) {
      // As an ApiError, a 404 or 409 would read as the response to the caller's own request.
      const cause = error instanceof Error ? error.message : String(error);
      throw new TransportError(`no token for ${account.namespace}/${account.name}: ${cause}`, true, { cause: error });
    }
  }

  return {
    current: () => {
      if (cached !== undefined && clock.monotonicMs() < cached.renewAtMs) return Promise.resolve(cached.token);
      inFlight ??= obtain().finally(() => (inFlight = undefined));
      return inFlight;
    },
    rejected: (token) => {
      if (cached?.token === token) cached = undefined;
    },
  };
}

export async function ensureServiceAccount(client: KubeClient, account: ServiceAccountKey): Promise<void> {
  await client.create(resourceRefs.serviceAccounts, { metadata: account }).catch((error: unknown) => {
    if (!(error instanceof ApiError) || error.reason !== "AlreadyExists") throw error;
  });
}
