// `triarch recover` rebuilds a cluster that has lost its quorum; `triarch repair` rebuilds a single member.
import { join } from "node:path";
import { createInterface } from "node:readline/promises";
import { salvageMember } from "@triarch/etcd-server";
import {
  openAdminAccess,
  requireDataDirectory,
  serversOf,
  type AdminAccess,
  type DirectoryOf,
} from "@triarch/data-dir";
import { messageOf, OperationError } from "@triarch/operation";
import {
  downloadSnapshot,
  installStores,
  localTarget,
  loneTarget,
  memberWithQuorum,
  nextSteps,
  openSnapshot,
  openWorkspace,
  renderSurvey,
  serverTarget,
  stageStores,
  surveyMembers,
  type Target,
  type Workspace,
} from "@triarch/recovery";
import { SupervisorClient } from "@triarch/supervisor";
import { terminalProgress } from "../output/progress.ts";

export interface RecoverOptions {
  readonly dataDir: string;
  readonly yes?: boolean;
}

const restoreRemedy = "restore a snapshot with `triarch snapshot restore FILE`; nothing was changed";

/** Stops this machine's processes, but no containers, and replaces its stores with the best survivor's state. */
export async function recoverCommand(options: RecoverOptions, signal: AbortSignal): Promise<number> {
  await using workspace = await openWorkspace(options.dataDir);
  if (workspace.resumed) return reportResumed();
  const access = await openAdminAccess(options.dataDir);
  const progress = terminalProgress();
  await progress.step("Confirming the loss of quorum", () => requireNoQuorum(access));
  const survey = await progress.step("Comparing the survivors", () => surveyMembers(access, workspace.scratch));
  const [best] = survey.survivors;
  if (best === undefined) {
    const reasons = survey.lost.map(({ name, reason }) => `\n  ${name}: ${reason}`).join("");
    throw new OperationError("damaged", `no member has usable data:${reasons}`, { remedy: restoreRemedy });
  }
  const intact = survey.survivors.filter(({ damage }) => damage.length === 0).map(({ name }) => name);
  if (intact.length > access.servers.length / 2) {
    throw new OperationError("quorumIntact", `a quorum is intact (${intact.join(", ")}), so no recovery is needed`, {
      remedy: "start or restart those members; nothing was changed",
    });
  }
  console.log(renderSurvey(survey, best));
  await confirm(options, signal);
  if (options.yes !== true) await requireNoQuorum(access);
  await progress.step("Stopping processes", () => new SupervisorClient(access.directory.paths).shutDown());
  await workspace.lockStores();
  const output = join(workspace.scratch, "survivor.db");
  await progress.step<unknown>(`Reading ${best.name}`, () =>
    best.dataDir === undefined
      ? downloadSnapshot(access, best, output, { signal })
      : salvageMember({ dataDir: best.dataDir, scratchDir: workspace.scratch, output }),
  );
  return await rebuild(workspace, targetOf(access.directory), { operation: "recover", file: output, signal });
}

/** Keeps everything up to the damage in the WAL, and replays the WAL over a damaged LevelDB log. */
export async function repairCommand(options: RecoverOptions, signal: AbortSignal): Promise<number> {
  await using workspace = await openWorkspace(options.dataDir);
  if (workspace.resumed) return reportResumed();
  const directory = await requireDataDirectory(options.dataDir, ["local", "server", "standalone", "member"]);
  const supervised = directory.kind === "local" || directory.kind === "server";
  if (supervised) requireSingle(serversOf(directory));
  await workspace.lockStores();
  const dataDir = join(workspace.root, ...(supervised ? targetOf(directory).stores : []));
  const output = join(workspace.scratch, "salvaged.db");
  const found = await salvageMember({ dataDir, scratchDir: workspace.scratch, output }).catch((error: unknown) => {
    throw new OperationError("damaged", `the store cannot be repaired: ${messageOf(error)}`, {
      remedy: restoreRemedy,
      cause: error,
    });
  });
  requireSingle(found.members);
  if (found.damage.length === 0) {
    console.log(`The store is intact at revision ${found.revision}; nothing was changed.`);
    return 0;
  }
  console.log(
    `${found.damage.join("\n")}\nThe repair keeps everything up to revision ${found.revision}. Later writes, if any, will be lost.`,
  );
  await confirm(options, signal);
  const target = supervised ? targetOf(directory) : loneTarget(directory.kind, found.members);
  return await rebuild(workspace, target, { operation: "repair", file: output, signal });
}

async function rebuild(
  workspace: Workspace,
  target: Target,
  { operation, file, signal }: { operation: "recover" | "repair"; file: string; signal: AbortSignal },
): Promise<number> {
  await using snapshot = await openSnapshot(file, {}, { scratchDir: workspace.scratch });
  const { snapshotRevision } = await terminalProgress().step("Writing the new store", () =>
    stageStores(workspace, target, { file: snapshot.file, onProgress: () => signal.throwIfAborted() }),
  );
  signal.throwIfAborted();
  const kept = await installStores(workspace, target, { operation });
  console.log(
    `Rebuilt ${workspace.root} from revision ${snapshotRevision}.\n${nextSteps(target, workspace.root, kept)}`,
  );
  return 0;
}

function targetOf(directory: DirectoryOf<"local" | "server">): Target {
  return directory.kind === "local" ? localTarget(directory.spec) : serverTarget(directory.spec, directory.spec);
}

function reportResumed(): number {
  console.log("Completed the interrupted operation. The cluster can be started.");
  return 0;
}

async function requireNoQuorum(access: AdminAccess): Promise<void> {
  const member = await memberWithQuorum(access);
  if (member === undefined) return;
  throw new OperationError("quorumIntact", `${member.name} has a quorum, so no recovery is needed`, {
    remedy: "replace a lost member with `triarch member replace`, or `triarch server --rejoin`; nothing was changed",
  });
}

function requireSingle(members: readonly unknown[]): void {
  if (members.length === 1) return;
  throw new OperationError("unsupported", `repair is for a single member, and this cluster has ${members.length}`, {
    remedy: "replace the damaged member, or run `triarch recover` if a majority is damaged; nothing was changed",
  });
}

async function confirm({ yes }: RecoverOptions, signal: AbortSignal): Promise<void> {
  signal.throwIfAborted();
  if (yes === true) return;
  if (process.stdin.isTTY) {
    using prompt = createInterface({ input: process.stdin, output: process.stderr });
    if (/^y(es)?$/i.test((await prompt.question("Continue? [y/N] ", { signal })).trim())) return;
  }
  throw new OperationError("notConfirmed", "not confirmed", { remedy: "pass --yes to continue; nothing was changed" });
}
