// Restores a copy to the operator's disk.
//
// The files are a tenant's, and an archive is an untrusted node's. They keep their owners and modes, so they go into a new
// folder that only the caller can enter: no other user reaches a device or a setuid file in it, and nothing is overwritten.
// They are unpacked one level further down, so that an archive cannot change that folder's own mode.
import { dirname, join } from "node:path";
import { pipeline } from "node:stream/promises";
import { localPathNode, nodeVolumePath } from "@triarch/apimachinery";
import { messageOf } from "@triarch/base";
import type { Platform } from "@triarch/platform";
import { byteProgressText, copyText, copyTimeText, type VolumeCopy } from "@triarch/recovery";
import { bytesText, isCode, OperationError, type Step } from "@triarch/reporting";
import { Program, Repository, runProgram, script } from "@triarch/volumes";
import type { FoundClaim } from "./claim-lookup.ts";
import { callNode, withinSilence } from "./node-calls.ts";
import { subjectOf, type RestoreContext, type RestoreIntent, type VolumeRestoreOutcome } from "./restore-options.ts";
import { findAsideCopy, findCopy, type AsideCopy } from "./restore-steps.ts";
import { tarFlags } from "./upload-files.ts";

interface Download {
  readonly path: string | undefined;
  /** An empty folder. The files appear in its subfolder `data`. */
  readonly target: string;
  readonly step: Step;
}

const rootName = "data";

export async function restoreToDirectory(
  intent: RestoreIntent & { readonly toDir: string },
  found: FoundClaim,
  context: RestoreContext,
): Promise<VolumeRestoreOutcome> {
  const { platform, progress } = context;
  const { path } = intent;
  const { copy, text } = await (intent.setAside
    ? findAsideCopy(intent, context)
    : findCopy(intent, found, true, context));
  const subfolder = `${intent.claim.name.slice(0, 200)}-${copyTimeText(copy.atMs).replaceAll(/[-:]|\.\d+/g, "")}`;
  const folder = await createPrivateFolder(platform, intent.toDir, subfolder);
  const [target, root] = [join(folder, ".partial"), join(folder, rootName)];
  context.announce(`Restoring ${subjectOf(intent)} from ${text}, into ${folder}.`);
  try {
    await platform.files.mkdir(target, { mode: 0o700 });
    await progress.step("Fetching the files", (step) =>
      copy.kind === "saved"
        ? fetchSaved(copy, { path, target, step }, context)
        : fetchFromNode(copy, nodeOf(copy, found), { path, target, step }, context),
    );
    await requireFiles(
      platform,
      join(target, rootName),
      path,
      copy.kind === "aside" ? "the set-aside copy" : copyText(copy),
    );
    await platform.files.rename(join(target, rootName), root);
    await removeTree(platform, target);
  } catch (error) {
    await removeTree(platform, folder).catch(() => progress.note(`remove the incomplete folder ${folder}`));
    throw error;
  }
  return { claim: intent.claim.key, path, state: "done", ofMs: copy.atMs, directory: join(root, path ?? "") };
}

/** @returns `wanted`, or a new subfolder if that exists */
async function createPrivateFolder({ files }: Platform, wanted: string, subfolder: string): Promise<string> {
  for (const folder of [wanted, join(wanted, subfolder)]) {
    try {
      await files.mkdir(dirname(folder), { recursive: true });
      await files.mkdir(folder, { mode: 0o700 });
    } catch (cause) {
      if (isCode(cause, "EEXIST")) continue;
      const remedy = "pass a folder that you can write to";
      throw new OperationError("unwritable", `cannot create ${folder}: ${messageOf(cause)}`, { remedy, cause });
    }
    if (((await files.stat(folder)).mode & 0o077) === 0) return folder;
    await files.rmdir(folder);
    throw new OperationError("unsupported", `the file system of ${folder} cannot keep other users out of it`, {
      remedy: "pass a folder on a file system with Unix permissions",
    });
  }
  throw new OperationError("alreadyExists", `${wanted} is a file or already has ${subfolder}; nothing is overwritten`, {
    remedy: "pass a folder that does not exist yet",
  });
}

async function fetchSaved(
  copy: VolumeCopy & { readonly kind: "saved" },
  { path, target, step }: Download,
  { platform, client, signal }: RestoreContext,
): Promise<void> {
  const repository = new Repository(platform, client, copy.repository, signal);
  const access = await repository.access("restore");
  if (access.kind !== "open")
    throw new OperationError("notFound", "the backups no longer have this copy", { remedy: "repeat the command" });
  const onProgress = (doneBytes: number, totalBytes: number): void =>
    step.detail(byteProgressText(doneBytes, totalBytes) ?? "");
  await repository.fetch(access.password, { copy, path, target, isConfined: false, onProgress });
}

function nodeOf(copy: VolumeCopy | AsideCopy, { volume }: FoundClaim): string {
  return copy.kind === "aside" ? copy.node : (localPathNode(volume ?? {}) ?? "");
}

async function fetchFromNode(
  { kind, volume, atMs }: VolumeCopy | AsideCopy,
  node: string,
  download: Download,
  { platform, client, signal }: RestoreContext,
): Promise<void> {
  const query = new URLSearchParams({
    atMs: String(atMs),
    ...(download.path !== undefined && { path: download.path }),
  });
  using silence = withinSilence(platform, node, signal);
  const path = `${nodeVolumePath(node, volume, kind === "aside" ? "export-aside" : "export")}?${query.toString()}`;
  const body = await callNode(client, { path, signal: silence.signal });
  let doneBytes = 0;
  async function* counted(): AsyncGenerator<Buffer> {
    for await (const chunk of silence.watch<Buffer>(body)) {
      download.step.detail(bytesText((doneBytes += chunk.length)));
      yield chunk;
    }
  }
  await unpackArchive(platform, counted(), download.target, silence.signal);
}

/**
 * GNU tar rejects names with `..`, and creates the links that lead outside last, so that no member is written through one.
 * @param target an empty folder inside a private one
 */
export async function unpackArchive(
  platform: Platform,
  archive: AsyncIterable<Buffer>,
  target: string,
  signal: AbortSignal,
): Promise<void> {
  const command = [
    "tar",
    "--extract",
    "--file=-",
    "--ignore-zeros",
    ...tarFlags,
    `--directory=${target}`,
    rootName,
  ] as const;
  using tar = new Program(platform, command, { signal, purpose: "unpack the files" });
  tar.stdout.resume();
  // If tar has stopped reading, its own message is the cause. If the archive broke off, the transfer's is.
  const broken = await pipeline(archive, tar.stdin).then(
    () => undefined,
    (error: unknown) => ({ error }),
  );
  const hasStopped = ["EPIPE", "ERR_STREAM_PREMATURE_CLOSE"].some((code) => isCode(broken?.error, code));
  if (broken === undefined || hasStopped) await tar.succeeded();
  if (broken !== undefined) throw broken.error;
}

async function requireFiles({ files }: Platform, root: string, path: string | undefined, source: string) {
  const [rootEntry, entry] = await Promise.all(
    [root, join(root, path ?? "")].map((name) => files.lstat(name).catch(() => undefined)),
  );
  if (rootEntry?.isDirectory() === true && entry !== undefined) return;
  throw new OperationError("notFound", `${source} does not have ${JSON.stringify(path ?? "the volume's root")}`, {
    remedy: "write the path from the volume's root, without the pod's mountPath, or choose another time",
  });
}

/** Neither program follows a link. Without root, a folder must be writable before it can be emptied. */
async function removeTree(platform: Platform, folder: string): Promise<void> {
  const command = script('chmod -R u+rwX -- "$1" || true; rm -rf -- "$1"', folder);
  await runProgram(platform, command, { signal: new AbortController().signal, purpose: `remove ${folder}` });
}
