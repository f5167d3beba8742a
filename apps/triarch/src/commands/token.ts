// `triarch token`: join tokens, stored as Kubernetes bootstrap token Secrets.
import type { Secret } from "@triarch/apimachinery";
import { bootstrapSecretName, bootstrapSecretType, bootstrapTokenSecret, generateBootstrapToken } from "@triarch/auth";
import { resourceRefs, type KubeClient } from "@triarch/client";
import { publicKeyPin } from "@triarch/pki";
import { connectWith, ownEndpoint, readTls, requireDataDirectory, type DirectoryOf } from "@triarch/data-dir";
import { formatJoinToken, joinGroup, parseJoinToken } from "@triarch/host";
import type { HostRole } from "@triarch/host-plan";
import { printableJson, renderTable } from "@triarch/operation";

const namespace = "kube-system";

interface TokenOptions {
  readonly dataDir: string;
}

/** Prints the token on standard output and the join command on standard error. A `ttl` of 0 never expires. */
export function tokenCreateCommand(
  options: TokenOptions & { role: HostRole; ttl: number; description?: string },
): Promise<number> {
  return onServer(options, async (client, { paths, spec }) => {
    const { role, ttl, description } = options;
    const bootstrap = generateBootstrapToken();
    const expiresAtMs = ttl === 0 ? undefined : Date.now() + ttl;
    await client.create(
      resourceRefs.secrets,
      bootstrapTokenSecret(bootstrap, { groups: [joinGroup(role)], expiresAtMs, description }),
    );
    const token = formatJoinToken({ bootstrap, caPin: publicKeyPin((await readTls(paths, "admin")).caPem) });
    console.log(token);
    const deadline = expiresAtMs === undefined ? "" : ` before ${new Date(expiresAtMs).toISOString()}`;
    console.error(
      `Run this on each new ${role}${deadline}:\n  triarch ${role} --join ${ownEndpoint(spec).apiUrl} --token ${token}`,
    );
  });
}

/** Lists the tokens without their secrets. */
export function tokenListCommand(options: TokenOptions & { output?: "json" }): Promise<number> {
  return onServer(options, async (client) => {
    const { items } = await client.list<Secret>(resourceRefs.secrets, {
      namespace,
      fieldSelector: `type=${bootstrapSecretType}`,
    });
    const tokens = items.map(({ data }) => {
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
    const rows = tokens.map((token) => Object.values(token));
    console.log(
      options.output === "json" ? printableJson(tokens) : renderTable(["ID", "ROLE", "EXPIRES", "DESCRIPTION"], rows),
    );
  });
}

/** Revokes a token. Hosts that joined with it are not affected. */
export function tokenDeleteCommand(idOrToken: string, options: TokenOptions): Promise<number> {
  return onServer(options, async (client) => {
    const id = parseJoinToken(idOrToken)?.bootstrap.id ?? idOrToken;
    await client.delete(resourceRefs.secrets, { namespace, name: bootstrapSecretName(id) });
    console.log(`Deleted token ${id}.`);
  });
}

async function onServer(
  { dataDir }: TokenOptions,
  run: (client: KubeClient, server: DirectoryOf<"server">) => Promise<void>,
): Promise<number> {
  const server = await requireDataDirectory(dataDir, ["server"]);
  const client = await connectWith(server.paths.kubeconfig, "triarch-token", 20_000);
  await run(client, server).finally(() => client.close());
  return 0;
}
