// `triarch token`.
import { createJoinToken, deleteJoinToken, listJoinTokens, type TokenRequest } from "@triarch/admin";
import { printableJson, renderTable } from "@triarch/reporting";
import type { Platform } from "@triarch/platform";

interface TokenOptions {
  readonly dataDir: string;
}

/** Prints the token on standard output and the join command on standard error. */
export async function tokenCreateCommand(platform: Platform, options: TokenOptions & TokenRequest): Promise<number> {
  const { role } = options;
  const { token, joinUrl, expiresAtMs } = await createJoinToken(options.dataDir, options, { platform });
  platform.console.log(token);
  const deadline = expiresAtMs === undefined ? "" : ` before ${new Date(expiresAtMs).toISOString()}`;
  const joining = `${role} --join ${joinUrl} --token ${token}`;
  const worker = role === "server" ? ", with --worker if it is to run pods" : "";
  platform.console.error(`Run this on each new ${role}${deadline}${worker}:\n  triarch service install ${joining}`);
  platform.console.error(`Without systemd:\n  triarch ${joining}`);
  return 0;
}

export async function tokenListCommand(
  platform: Platform,
  options: TokenOptions & { output?: "json" },
): Promise<number> {
  const tokens = await listJoinTokens(options.dataDir, { platform });
  const rows = tokens.map((token) => Object.values(token));
  platform.console.log(
    options.output === "json" ? printableJson(tokens) : renderTable(["ID", "ROLE", "EXPIRES", "DESCRIPTION"], rows),
  );
  return 0;
}

export async function tokenDeleteCommand(
  platform: Platform,
  idOrToken: string,
  { dataDir }: TokenOptions,
): Promise<number> {
  platform.console.log(`Deleted token ${await deleteJoinToken(dataDir, idOrToken, { platform })}.`);
  return 0;
}
