// `--first-server`: one restore command runs on all new servers at once, and only the server that it names writes a store.
// The others take the keys and settings from the backup, and join as learners when that server is up. So there is one
// history, whichever point each of them read, and a machine that comes late or never costs no quorum.
import { canonicalAddress } from "@triarch/apimachinery";
import { assert } from "@triarch/base";
import { noMemberState, ownEndpoint, type BundleManifest, type DirectoryOf, type HostSpec } from "@triarch/host-files";
import { addressOf } from "@triarch/plans";
import { OperationError, usageError } from "@triarch/reporting";
import type { Target } from "../stores/target.ts";

export interface FirstServerOptions {
  readonly advertiseAddress?: string;
  /** The address of the server that restores the store. Any other is prepared to join it. */
  readonly firstServer?: string;
}

/** @returns the address of the first server, unless it is this one @throws OperationError */
export function serverToJoin(
  directory: DirectoryOf<"local" | "server" | "empty">,
  { firstServer, advertiseAddress }: FirstServerOptions,
): string | undefined {
  if (firstServer === undefined) return undefined;
  const first = canonicalAddress(firstServer);
  if (first === undefined) throw usageError(`--first-server must be an IP address, not ${JSON.stringify(firstServer)}`);
  if (advertiseAddress === undefined) throw usageError("--first-server needs --advertise-address");
  if (first === canonicalAddress(advertiseAddress)) return undefined;
  if (directory.kind === "empty" || (directory.kind === "server" && isWaiting(directory.spec))) return first;
  throw new OperationError("alreadyExists", `${directory.paths.root} already holds a member of a cluster`, {
    remedy: `run \`triarch service install server --rejoin --join URL\` with the first server's URL when it is ready; nothing was changed`,
  });
}

/** It still has the entry that `joiningTarget` wrote, so it has never reached a cluster. */
function isWaiting({ store, servers: [first] }: HostSpec): boolean {
  return store === undefined && first !== undefined && first.name === addressOf(first.apiUrl);
}

/** @param target what a restore of the store would create here */
export function joiningTarget(target: Target, firstAddress: string): Target {
  const restored = target.description?.spec;
  assert(restored !== undefined && "role" in restored, "a host with an address is a server");
  // The first server's response replaces this entry, and brings its name.
  const first = ownEndpoint({ name: firstAddress, address: firstAddress, settings: restored.settings });
  // Without an incarnation it supersedes nothing, and follows that of the first server.
  const spec = {
    ...restored,
    ...noMemberState,
    store: undefined,
    incarnation: undefined,
    formerServers: [],
    servers: [first],
  };
  return {
    members: [],
    clusterToken: "",
    stores: [],
    description: { file: "host.json", spec },
    startCommand: "server",
  };
}

/** The first server checks this too, so that the command fails alike on all. @throws OperationError */
export function requireSharedKeys({ firstServer }: FirstServerOptions, bundle: BundleManifest | undefined): void {
  if (firstServer === undefined || bundle !== undefined) return;
  throw usageError(
    "--first-server needs a backup with the cluster's CAs, by which the servers authenticate each other",
    "pass the recovery key as --key-file, or restore one server without --first-server and join the others with a token; nothing was changed",
  );
}
