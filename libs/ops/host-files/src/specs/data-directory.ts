// Recognises what a data directory holds, so that every command either serves it or says why not.
import { join } from "node:path";
import { replacementPaths } from "@triarch/backups";
import { isCode, messageOf, OperationError } from "@triarch/reporting";
import type { Platform, WithPlatform } from "@triarch/platform";
import { clusterPaths, requireClusterSpec, type ClusterPaths, type ClusterSpec } from "./cluster-spec.ts";
import { hostPaths, readHostSpec, type HostPaths, type HostSpec } from "./host-spec.ts";

export type DataDirectory =
  | { readonly kind: "local"; readonly paths: ClusterPaths; readonly spec: ClusterSpec }
  | { readonly kind: "server"; readonly paths: HostPaths; readonly spec: HostSpec }
  | { readonly kind: "agent"; readonly paths: HostPaths; readonly spec: HostSpec }
  | { readonly kind: "standalone"; readonly paths: ClusterPaths }
  | { readonly kind: "member"; readonly paths: ClusterPaths }
  | { readonly kind: "empty"; readonly paths: ClusterPaths }
  | { readonly kind: "foreign"; readonly paths: ClusterPaths };

export type DirectoryOf<Kind extends DataDirectory["kind"]> = Extract<DataDirectory, { readonly kind: Kind }>;
/** A directory whose processes a supervisor runs. */
export type SupervisedDirectory = DirectoryOf<"local" | "server" | "agent">;

/** The command that starts what a directory holds. */
export const startCommands = { local: "up", server: "server", agent: "agent" } as const;

/** Changes nothing. A missing directory is `empty`. @throws OperationError when the directory cannot be read */
export async function inspectDataDirectory(dataDir: string, { platform }: WithPlatform): Promise<DataDirectory> {
  const paths = clusterPaths(dataDir);
  const entries = await entriesOf(platform, paths.root);
  if (platform.files.existsSync(replacementPaths(paths.root).journal)) {
    throw new OperationError("unfinished", `a restore, recover or repair of ${paths.root} has not finished`, {
      remedy: "run that command again to complete it",
    });
  }
  if (entries.includes("cluster.json"))
    return { kind: "local", paths, spec: await requireClusterSpec(paths, { platform }) };
  if (entries.includes("host.json")) {
    const spec = await readHostSpec(hostPaths(dataDir), { platform });
    return { kind: spec.role, paths: hostPaths(dataDir), spec };
  }
  const hasKey = (name: string): boolean => platform.files.existsSync(join(paths.pki, name));
  if (entries.includes("member"))
    return { kind: hasKey("sa.key") && !hasKey("peer-ca.crt") ? "standalone" : "member", paths };
  const used = await withoutImagesFolder(platform, paths.root, withoutLeftovers(entries));
  const hasOnlyDisk = used.join() === "store" && (await isBlankDisk(platform, hostPaths(dataDir).store));
  return { kind: used.length === 0 || hasOnlyDisk ? "empty" : "foreign", paths };
}

function withoutLeftovers(entries: readonly string[]): readonly string[] {
  return entries.filter((entry) => entry !== "lost+found" && entry !== ".restore");
}

/** Archives may be put into agent/images before the first start. */
async function withoutImagesFolder(
  platform: Platform,
  root: string,
  entries: readonly string[],
): Promise<readonly string[]> {
  if (!entries.includes("agent")) return entries;
  const inside = await platform.files.readdir(join(root, "agent")).catch(() => []);
  return inside.join() === "images" ? entries.filter((entry) => entry !== "agent") : entries;
}

/** A disk may be mounted or linked as `store` before the first start or a restore. */
async function isBlankDisk(platform: Platform, store: string): Promise<boolean> {
  const entries = await platform.files.readdir(store).catch(() => undefined);
  return entries !== undefined && withoutLeftovers(entries).length === 0;
}

const explanations = {
  local: ["holds a local cluster", "start it with `triarch up`"],
  server: ["belongs to a server", "start it with `triarch server`"],
  agent: [
    "belongs to an agent",
    "an agent has no store or admin credentials: use a server, or start it with `triarch agent`",
  ],
  standalone: ["belongs to a standalone API server", "start it with `triarch api`"],
  member: [
    "holds the store of one member",
    "use the cluster's data directory, or start it with `triarch server --config FILE`",
  ],
  foreign: [
    "is not a triarch data directory: it has files but no cluster.json or host.json",
    "choose an empty or new directory with --data-dir",
  ],
} as const;

/** @throws OperationError that says what the directory holds and which command serves it */
export async function requireDataDirectory<Kind extends DataDirectory["kind"]>(
  dataDir: string,
  kinds: readonly Kind[],
  { platform }: WithPlatform,
): Promise<DirectoryOf<Kind>> {
  const directory = await inspectDataDirectory(dataDir, { platform });
  if (kinds.some((kind) => kind === directory.kind)) return directory as DirectoryOf<Kind>;
  const { root } = directory.paths;
  if (directory.kind === "empty") {
    throw new OperationError("noCluster", `there is no cluster in ${root}`, {
      remedy:
        "start one with `triarch up` or `triarch server --cluster-init`, or pass its --data-dir; to rebuild a lost one, see docs/guides/recovery-runbook.md",
    });
  }
  const [content, remedy] = explanations[directory.kind];
  const suffix = directory.kind === "foreign" ? "" : ", which this command cannot use";
  throw new OperationError("wrongDirectory", `${root} ${content}${suffix}`, {
    remedy: `${remedy}; nothing was changed`,
  });
}

async function entriesOf(platform: Platform, root: string): Promise<readonly string[]> {
  try {
    return await platform.files.readdir(root);
  } catch (error) {
    if (isCode(error, "ENOENT")) return [];
    throw new OperationError("unreadable", `cannot read the data directory ${root}: ${messageOf(error)}`, {
      remedy: isCode(error, "EACCES")
        ? "run the command as its owner, for example with sudo"
        : "choose another with --data-dir",
      cause: error,
    });
  }
}
