// Join tokens, stored as Kubernetes bootstrap token Secrets.
import { connectWith, formatJoinToken, joinGroup, parseJoinToken } from "@triarch/cluster-api";
import type { Secret } from "@triarch/apimachinery";
import { bootstrapSecretName, bootstrapSecretType, bootstrapTokenSecret, generateBootstrapToken } from "@triarch/auth";
import { resourceRefs, type KubeClient } from "@triarch/client";
import { ownEndpoint, readTls, requireDataDirectory, usableVirtualIpUrl, type DirectoryOf } from "@triarch/host-files";
import type { HostRole } from "@triarch/plans";
import { publicKeyPin } from "@triarch/pki";
import type { Platform, WithPlatform } from "@triarch/platform";

const namespace = "kube-system";

export interface TokenRequest {
  readonly role: HostRole;
  /** In milliseconds; 0 never expires. */
  readonly ttl: number;
  readonly description?: string;
}

export interface CreatedToken {
  readonly token: string;
  readonly joinUrl: string;
  readonly expiresAtMs: number | undefined;
}

export function createJoinToken(
  dataDir: string,
  { role, ttl, description }: TokenRequest,
  { platform }: WithPlatform,
): Promise<CreatedToken> {
  return onServer(platform, dataDir, async (client, { paths, spec }) => {
    const bootstrap = generateBootstrapToken({ platform });
    const expiresAtMs = ttl === 0 ? undefined : platform.clock.nowMs() + ttl;
    await client.create(
      resourceRefs.secrets,
      bootstrapTokenSecret(bootstrap, { groups: [joinGroup(role)], expiresAtMs, description }),
    );
    const token = formatJoinToken({
      bootstrap,
      caPin: publicKeyPin((await readTls(paths, "admin", { platform })).caPem),
    });
    return { token, joinUrl: usableVirtualIpUrl(spec) ?? ownEndpoint(spec).apiUrl, expiresAtMs };
  });
}

/** Without their secrets. */
export function listJoinTokens(
  dataDir: string,
  { platform }: WithPlatform,
): Promise<readonly Record<"id" | "role" | "expires" | "description", string>[]> {
  return onServer(platform, dataDir, async (client) => {
    const { items } = await client.list<Secret>(resourceRefs.secrets, {
      namespace,
      fieldSelector: `type=${bootstrapSecretType}`,
    });
    return items.map(({ data }) => {
      const field = (key: string): string => Buffer.from(data?.[key] ?? "", "base64").toString();
      const role =
        (["server", "agent"] as const).find((name) =>
          field("auth-extra-groups").split(",").includes(joinGroup(name)),
        ) ?? "none";
      return {
        id: field("token-id"),
        role,
        expires: field("expiration") || "never",
        description: field("description"),
      };
    });
  });
}

/** Hosts that joined with it are not affected. @returns its id */
export function deleteJoinToken(dataDir: string, idOrToken: string, { platform }: WithPlatform): Promise<string> {
  return onServer(platform, dataDir, async (client) => {
    const id = parseJoinToken(idOrToken)?.bootstrap.id ?? idOrToken;
    await client.delete(resourceRefs.secrets, { namespace, name: bootstrapSecretName(id) });
    return id;
  });
}

async function onServer<T>(
  platform: Platform,
  dataDir: string,
  run: (client: KubeClient, server: DirectoryOf<"server">) => Promise<T>,
): Promise<T> {
  const server = await requireDataDirectory(dataDir, ["server"], { platform });
  const client = await connectWith(server.paths.kubeconfig, "triarch-token", { requestTimeoutMs: 20_000, platform });
  return run(client, server).finally(() => client.close());
}
