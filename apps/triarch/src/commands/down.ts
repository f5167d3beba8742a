import { dirname, join } from "node:path";
import { volumePool } from "@triarch/apimachinery";
import { cleanUpNodes, quorumRisk, reportRemovedPods, sudoKubeconfigPath, takeDown } from "@triarch/host";
import {
  heldVolumes,
  linkedVolumeRoots,
  requireDataDirectory,
  topologyOf,
  startCommands,
  type DirectoryOf,
} from "@triarch/host-files";
import { OperationError, printable, usageError } from "@triarch/reporting";
import type { Platform } from "@triarch/platform";
import { SupervisorClient } from "@triarch/supervisor";
import { terminalProgress } from "../output/progress.ts";
import { promptToContinue } from "../output/prompt.ts";
import { deleteData } from "./delete-data.ts";
import { onlyCopyError } from "./only-copy.ts";

export interface DownOptions {
  readonly dataDir: string;
  readonly deleteData?: boolean;
  readonly deleteVolumes?: boolean;
  readonly yes?: boolean;
}

export async function downCommand(platform: Platform, options: DownOptions): Promise<number> {
  if (options.deleteVolumes === true && options.deleteData !== true)
    throw usageError("--delete-volumes needs --delete-data", "add it; nothing was changed");
  const progress = terminalProgress(platform);
  const directory = await requireDataDirectory(options.dataDir, ["local", "server", "agent"], { platform });
  const { kind, spec, paths } = directory;
  if (options.deleteData === true && directory.kind === "server") await confirmErasure(platform, directory, options);
  await progress.step("Stopping processes", () => new SupervisorClient(paths, { platform }).shutDown());
  await progress.step("Removing containers and networks", () =>
    kind === "local" ? takeDown(spec, paths, { platform }) : cleanUpNodes(topologyOf(directory), { platform }),
  );
  if (kind !== "local") await reportRemovedPods(topologyOf(directory), { platform });
  if (options.deleteData === true) {
    // Now that the kubelet has stopped, no volume can appear after the check.
    const held = options.deleteVolumes === true ? [] : await heldVolumes(paths.root, { platform });
    const pools = [...new Set(held.map(({ path }) => dirname(path).replace(/\/\.(standby|aside)$/, "")))].filter(
      (folder) => platform.files.existsSync(join(folder, volumePool.image)),
    );
    if (held.length > 0) throw onlyCopyError(held, { root: paths.root, startCommand: startCommands[kind], pools });
    const { workers } = topologyOf(directory);
    const outside = await Promise.all(workers.map(({ dataDir }) => linkedVolumeRoots(dataDir, { platform })));
    const kept = await progress.step(
      "Deleting data",
      () => deleteData(platform, paths.root),
      () => paths.root,
    );
    for (const folder of kept.linked)
      platform.console.error(`warning: only the link to ${folder} was deleted; its data stays`);
    for (const folder of outside.flat().filter((path) => !path.startsWith(`${paths.root}/`)))
      platform.console.error(`warning: the volumes in ${folder} stay; delete that folder if you no longer need them`);
    for (const folder of kept.mounted) platform.console.error(`warning: ${folder} is a mount point; its data stays`);
    if (kind === "local") await platform.files.rm(sudoKubeconfigPath(paths), { force: true });
  } else {
    platform.console.log(`The data stays in ${paths.root}; \`triarch ${startCommands[kind]}\` starts it again.`);
  }
  return 0;
}

/** Without a terminal it only warns, because scripts take whole clusters down with this command. */
async function confirmErasure(
  platform: Platform,
  directory: DirectoryOf<"server">,
  { yes }: DownOptions,
): Promise<void> {
  const risk = await quorumRisk(platform, directory);
  if (risk === undefined) return;
  platform.console.error(`warning: ${printable(risk)}`);
  if (yes === true || !platform.process.stdin.isTTY || (await promptToContinue(platform))) return;
  throw new OperationError("notConfirmed", "the deletion was not confirmed; nothing was changed");
}
