// `triarch member list|add|promote|remove|replace` and `triarch move-leader`.
import { stringify } from "yaml";
import { MemberAccess, type AccessOptions, type ClusterView } from "@triarch/cluster-api";
import {
  addBareServer,
  addMember,
  promoteMember,
  removeMember,
  replaceServer,
  transferLeadership,
} from "@triarch/admin";
import { OperationError, renderTable } from "@triarch/reporting";
import type { Platform } from "@triarch/platform";
import { terminalProgress } from "../output/progress.ts";

export interface MemberOptions extends AccessOptions {
  readonly output?: "json";
}

export async function memberListCommand(platform: Platform, options: MemberOptions): Promise<number> {
  print(platform, await (await MemberAccess.open(options, { platform })).view(), options.output);
  return 0;
}

export interface MemberAddOptions extends MemberOptions {
  readonly promote: boolean;
  readonly configOnly?: boolean;
  readonly peerUrl?: string;
  readonly clientUrl?: string;
  readonly logLevel?: string;
}

/** On a local cluster starts another server; with `--config-only` tells the cluster and prints a configuration. */
export async function memberAddCommand(
  platform: Platform,
  name: string,
  options: MemberAddOptions,
  signal: AbortSignal,
): Promise<number> {
  if (options.configOnly === true) return addElsewhere(platform, name, options);
  print(
    platform,
    await addMember(name, { ...options, signal, progress: terminalProgress(platform) }, { platform }),
    options.output,
  );
  return 0;
}

export async function memberPromoteCommand(
  platform: Platform,
  nameOrId: string,
  options: MemberOptions,
): Promise<number> {
  print(platform, await promoteMember(nameOrId, options, { platform }), options.output);
  return 0;
}

export interface MemberRemoveOptions extends MemberOptions {
  readonly deleteData?: boolean;
  readonly leaveVolumes?: boolean;
  readonly logLevel?: string;
}

export async function memberRemoveCommand(
  platform: Platform,
  nameOrId: string,
  options: MemberRemoveOptions,
  signal: AbortSignal,
): Promise<number> {
  print(
    platform,
    await removeMember(nameOrId, { ...options, signal, progress: terminalProgress(platform) }, { platform }),
    options.output,
  );
  return 0;
}

export async function memberReplaceCommand(
  platform: Platform,
  name: string,
  options: MemberRemoveOptions,
  signal: AbortSignal,
): Promise<number> {
  print(
    platform,
    await replaceServer(name, { ...options, signal, progress: terminalProgress(platform) }, { platform }),
    options.output,
  );
  return 0;
}

export async function moveLeaderCommand(
  platform: Platform,
  nameOrId: string | undefined,
  options: MemberOptions,
): Promise<number> {
  const { leader, target } = await transferLeadership(await MemberAccess.open(options, { platform }), nameOrId);
  if (options.output === "json") {
    platform.console.log(
      JSON.stringify({ from: leader.id.toString(16), to: target.id.toString(16), name: target.name }),
    );
  } else {
    platform.console.log(
      target.id === leader.id ? `${target.name} leads already` : `${target.name} leads, in place of ${leader.name}`,
    );
  }
  return 0;
}

async function addElsewhere(platform: Platform, name: string, options: MemberAddOptions): Promise<number> {
  const { peerUrl, clientUrl } = options;
  if (peerUrl === undefined || clientUrl === undefined) {
    throw new OperationError(
      "usage",
      "--config-only needs --peer-url and --client-url: where the others reach the new member",
    );
  }
  const { id, config } = await addBareServer({ name, peerUrl, clientUrl }, options, { platform });
  platform.console.log(stringify(config, { defaultStringType: "QUOTE_DOUBLE", defaultKeyType: "PLAIN" }).trimEnd());
  platform.console.error(
    `Member ${id.toString(16)} was added as a learner. Save this as a file, put certificates and the cluster's sa.key where ` +
      `it says, start it with \`triarch server --config FILE\`, then \`triarch member promote ${name}\`.`,
  );
  return 0;
}

function print(platform: Platform, { clusterId, members }: ClusterView, output: "json" | undefined): void {
  if (output === "json") {
    const shown = members.map((member) => ({ ...member, id: member.id.toString(16) }));
    platform.console.log(JSON.stringify({ clusterId: clusterId.toString(16), members: shown }, undefined, 2));
    return;
  }
  const rows = members.map(({ id, name, role, lag, peerUrls, clientUrls }) => [
    id.toString(16),
    name === "" ? "-" : name,
    role,
    lag === undefined ? "-" : String(lag),
    peerUrls.join(","),
    clientUrls.length === 0 ? "-" : clientUrls.join(","),
  ]);
  platform.console.log(renderTable(["ID", "NAME", "ROLE", "LAG", "PEER URLS", "CLIENT URLS"], rows));
}
