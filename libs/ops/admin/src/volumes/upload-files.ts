// Sends an operator's folder or file to a volume's node, as a tar archive whose one member is `data`.
import { basename, dirname } from "node:path";
import { Readable } from "node:stream";
import { nodeVolumePath } from "@triarch/apimachinery";
import { messageOf } from "@triarch/base";
import type { Platform } from "@triarch/platform";
import { bytesText, OperationError, usageError } from "@triarch/reporting";
import { Program } from "@triarch/volumes";
import { callNode, withinSilence } from "./node-calls.ts";
import type { RestoreContext } from "./restore-options.ts";

interface UploadTarget {
  readonly node: string;
  readonly volume: string;
  readonly id: string;
}

export const tarFlags = ["--numeric-owner", "--acls", "--xattrs", "--xattrs-include=*"] as const;
/** More than the end of an archive, which is at most two records of 10 KiB. */
const heldBytes = 32 * 1024;

/** Validates the source. @returns a function that sends it, and throws "unreadable" if a file cannot be read */
export async function openUpload(
  given: string,
  path: string | undefined,
  { platform, client, signal }: RestoreContext,
) {
  const { files } = platform;
  const source = await files.realpath(given).catch((cause: unknown) => {
    throw new OperationError("unreadable", `cannot read ${given}: ${messageOf(cause)}`, {
      remedy: "check --from-dir",
      cause,
    });
  });
  const isFolder = (await files.stat(source)).isDirectory();
  if (!isFolder && path === undefined)
    throw usageError(`${given} is not a folder`, "pass its place in the volume with --path, or unpack it first");
  // tar reports a folder that cannot be read.
  if (isFolder && (await files.readdir(source).catch(() => undefined))?.length === 0)
    throw usageError(
      `${given} is empty, so the restore would only delete files`,
      "check --from-dir, and that its disk is mounted",
    );
  return async ({ node, volume, id }: UploadTarget, onDetail: (text: string) => void): Promise<void> => {
    using silence = withinSilence(platform, node, signal);
    let sentBytes = 0;
    let unreadable: unknown;
    async function* chunks(): AsyncGenerator<Buffer> {
      try {
        for await (const chunk of silence.watch(archiveOf(platform, { source, isFolder }, silence.signal))) {
          onDetail(`sent ${bytesText((sentBytes += chunk.length))}`);
          yield chunk;
        }
      } catch (error) {
        if (error instanceof OperationError && error.failure.code === "unreadable") unreadable = error;
        throw error;
      }
    }
    const upload = Readable.from(chunks(), { objectMode: false });
    try {
      const route = `${nodeVolumePath(node, volume, "upload")}?id=${id}`;
      (await callNode(client, { path: route, upload, signal: silence.signal })).resume();
    } catch (error) {
      silence.signal.throwIfAborted();
      throw unreadable ?? error;
    } finally {
      upload.destroy();
    }
  };
}

/** tar finishes its archive even without a file that it could not read, so the end is sent only after it has succeeded. */
export async function* archiveOf(
  platform: Platform,
  { source, isFolder }: { readonly source: string; readonly isFolder: boolean },
  signal: AbortSignal,
): AsyncGenerator<Buffer> {
  // `S` leaves the targets of symbolic links as they are.
  const member = isFolder
    ? [`--directory=${source}`, String.raw`--transform=s,^\.,data,S`, "."]
    : [`--directory=${dirname(source)}`, "--transform=s,.*,data,S", `./${basename(source)}`];
  const flags = ["--create", "--file=-", "--format=posix", "--sparse", "--no-unquote", ...tarFlags];
  using tar = new Program(platform, ["tar", ...flags, ...member], { signal, purpose: `read ${source}` });
  tar.stdin.end();
  let held: Buffer = Buffer.alloc(0);
  for await (const chunk of tar.stdout as AsyncIterable<Buffer>) {
    if (chunk.length < heldBytes && held.length < 2 * heldBytes) {
      held = Buffer.concat([held, chunk]);
      continue;
    }
    const all = Buffer.concat([held, chunk]);
    held = all.subarray(-heldBytes);
    yield all.subarray(0, -heldBytes);
  }
  await tar.succeeded().catch((cause: unknown) => {
    signal.throwIfAborted();
    const remedy = "nothing was changed; GNU tar must be able to read every file, and none may change meanwhile";
    throw new OperationError("unreadable", messageOf(cause), { remedy, cause });
  });
  yield held;
}
