// `triarch member list|add|promote|remove|replace` and `triarch move-leader`.
import { stringify } from "yaml";
import { MemberAccess, type AccessOptions, type ClusterView } from "@triarch/access";
import {
  addBareMaster,
  addMember,
  promoteMember,
  removeMember,
  replaceMaster,
  transferLeadership,
} from "@triarch/admin";
import { OperationError, renderTable } from "@triarch/operation";
import { terminalProgress } from "../output/progress.ts";

export interface MemberOptions extends AccessOptions {
  readonly output?: "json";
}

export async function memberListCommand(options: MemberOptions): Promise<number> {
  print(await (await MemberAccess.open(options)).view(), options.output);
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
export async function memberAddCommand(name: string, options: MemberAddOptions, signal: AbortSignal): Promise<number> {
  if (options.configOnly === true) return addElsewhere(name, options);
  print(await addMember(name, { ...options, signal, progress: terminalProgress() }), options.output);
  return 0;
}

export async function memberPromoteCommand(nameOrId: string, options: MemberOptions): Promise<number> {
  print(await promoteMember(nameOrId, options), options.output);
  return 0;
}

export interface MemberRemoveOptions extends MemberOptions {
  readonly deleteData?: boolean;
  readonly logLevel?: string;
}

export async function memberRemoveCommand(
  nameOrId: string,
  options: MemberRemoveOptions,
  signal: AbortSignal,
): Promise<number> {
  print(await removeMember(nameOrId, { ...options, signal, progress: terminalProgress() }), options.output);
  return 0;
}

export async function memberReplaceCommand(
  name: string,
  options: MemberRemoveOptions,
  signal: AbortSignal,
): Promise<number> {
  print(await replaceMaster(name, { ...options, signal, progress: terminalProgress() }), options.output);
  return 0;
}

export async function moveLeaderCommand(nameOrId: string | undefined, options: MemberOptions): Promise<number> {
  const { leader, target } = await transferLeadership(await MemberAccess.open(options), nameOrId);
  if (options.output === "json") {
    console.log(JSON.stringify({ from: leader.id.toString(16), to: target.id.toString(16), name: target.name }));
  } else {
    console.log(
      target.id === leader.id ? `${target.name} leads already` : `${target.name} leads, in place of ${leader.name}`,
    );
  }
  return 0;
}

async function addElsewhere(name: string, options: MemberAddOptions): Promise<number> {
  const { peerUrl, clientUrl } = options;
  if (peerUrl === undefined || clientUrl === undefined) {
    throw new OperationError(
      "usage",
      "--config-only needs --peer-url and --client-url: where the others reach the new member",
    );
  }
  const { id, config } = await addBareMaster({ name, peerUrl, clientUrl }, options);
  console.log(stringify(config, { defaultStringType: "QUOTE_DOUBLE", defaultKeyType: "PLAIN" }).trimEnd());
  console.error(
    `Member ${id.toString(16)} was added as a learner. Save this as a file, put certificates and the cluster's sa.key where ` +
      `it says, start it with \`triarch server --config FILE\`, then \`triarch member promote ${name}\`.`,
  );
  return 0;
}

function print({ clusterId, members }: ClusterView, output: "json" | undefined): void {
  if (output === "json") {
    const shown = members.map((member) => ({ ...member, id: member.id.toString(16) }));
    console.log(JSON.stringify({ clusterId: clusterId.toString(16), members: shown }, undefined, 2));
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
  console.log(renderTable(["ID", "NAME", "ROLE", "LAG", "PEER URLS", "CLIENT URLS"], rows));
}
