// `triarch token`.
import { createJoinToken, deleteJoinToken, listJoinTokens, type TokenRequest } from "@triarch/admin";
import { printableJson, renderTable } from "@triarch/operation";

interface TokenOptions {
  readonly dataDir: string;
}

/** Prints the token on standard output and the join command on standard error. */
export async function tokenCreateCommand(options: TokenOptions & TokenRequest): Promise<number> {
  const { role } = options;
  const { token, joinUrl, expiresAtMs } = await createJoinToken(options.dataDir, options);
  console.log(token);
  const deadline = expiresAtMs === undefined ? "" : ` before ${new Date(expiresAtMs).toISOString()}`;
  console.error(`Run this on each new ${role}${deadline}:\n  triarch ${role} --join ${joinUrl} --token ${token}`);
  return 0;
}

export async function tokenListCommand(options: TokenOptions & { output?: "json" }): Promise<number> {
  const tokens = await listJoinTokens(options.dataDir);
  const rows = tokens.map((token) => Object.values(token));
  console.log(
    options.output === "json" ? printableJson(tokens) : renderTable(["ID", "ROLE", "EXPIRES", "DESCRIPTION"], rows),
  );
  return 0;
}

export async function tokenDeleteCommand(idOrToken: string, { dataDir }: TokenOptions): Promise<number> {
  console.log(`Deleted token ${await deleteJoinToken(dataDir, idOrToken)}.`);
  return 0;
}
