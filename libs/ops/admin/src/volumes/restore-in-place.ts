// Replaces files of a claim's own volume, or gives it files again if its directory or its node is missing.
import {
  fileRestoreOf,
  localPathNode,
  missingPartOf,
  placedOn,
  restoreFilesCommand,
  type FileRestore,
  type Node,
  type PersistentVolume,
} from "@triarch/apimachinery";
import { resourceRefs } from "@triarch/client";
import { copyTimeText, readClaimCopies, sourceOf } from "@triarch/recovery";
import { OperationError } from "@triarch/reporting";
import { requireLocalVolume, type FoundClaim } from "./claim-lookup.ts";
import { newNodeFor } from "./restore-choice.ts";
import { subjectOf, type RestoreContext, type RestoreIntent, type VolumeRestoreOutcome } from "./restore-options.ts";
import { interruptedRequestOf, newRequestId, withAwaitedRestore } from "./restore-request.ts";
import { awaitRestore, findCopy, updateVolume } from "./restore-steps.ts";
import { openUpload } from "./upload-files.ts";

export async function restoreInPlace(
  intent: RestoreIntent,
  found: FoundClaim,
  context: RestoreContext,
): Promise<VolumeRestoreOutcome> {
  const { key, name: claimName } = intent.claim;
  if (found.volume === undefined && intent.fromDir === undefined && !intent.undo) {
    const [message, remedy] =
      found.claim === undefined
        ? [`there is no claim ${key}`, `if it was deleted, --to-claim ${claimName} creates it again from its copies`]
        : [
            `claim ${key} is not bound to a volume`,
            `start a pod that uses it, or delete it and add --to-claim ${claimName}`,
          ];
    throw new OperationError("notFound", message, { remedy });
  }
  const { volume, node } = requireLocalVolume(found);
  const name = volume.metadata?.name ?? "";
  const send = intent.fromDir === undefined ? undefined : await openUpload(intent.fromDir, intent.path, context);
  const earlier = interruptedRequestOf(volume, intent.digest, context.platform.clock.nowMs());
  if (earlier !== undefined) context.announce("Following the restore that this command has requested before.");
  const id = earlier ?? (await request(intent, { ...found, volume }, context));
  const upload =
    send && ((on: string, onDetail: (text: string) => void) => send({ node: on, volume: name, id }, onDetail));
  const remedy = `nothing was changed; \`triarch volume list ${key}\` shows the copies`;
  const { state, ofMs } = await awaitRestore({ volume: name, id, upload, remedy }, context);
  const hasReplaced = state === "done" && missingPartOf(volume, node) === undefined;
  const undo = hasReplaced ? `${restoreFilesCommand(volume)} --undo` : undefined;
  return { claim: key, path: intent.path, state: state === "survived" ? state : "done", ofMs, undo };
}

/** @returns its id */
async function request(
  intent: RestoreIntent,
  found: FoundClaim & { readonly volume: PersistentVolume },
  context: RestoreContext,
): Promise<string> {
  const { platform, client, announce } = context;
  const { volume, node } = found;
  const { items: nodes } = await client.list<Node>(resourceRefs.nodes);
  const kind = intent.undo ? "undo" : intent.fromDir === undefined ? "copy" : "upload";
  const target = newNodeFor({ volume, nodes, wanted: intent.node, source: kind, path: intent.path });
  const { text, ...what } = await sourceFor(intent, found, target === undefined, context);
  const isMissing = missingPartOf(volume, node) !== undefined;
  const isPending = fileRestoreOf(volume) !== undefined;
  announce(text);
  if (target !== undefined) announce(`The volume moves to ${target.metadata?.name}.`);
  if (isPending) announce("This ends another restore of the volume, which has not finished.");
  const restart = intent.path === undefined ? "The containers" : "If the path exists, the containers";
  if (!isMissing) announce(`${restart} that use the volume restart. What is replaced is kept for --undo.`);
  if (!isMissing) await context.confirm();
  const id = newRequestId(intent.digest, platform.clock.nowMs(), platform.random.bytes(4).toString("hex"));
  // Nobody has agreed to replace a directory that comes back meanwhile.
  const restore: FileRestore = { id, ...what, onlyIfMissing: isMissing || undefined };
  await updateVolume(context, volume.metadata?.name ?? "", (current) => {
    if (current.metadata?.uid !== volume.metadata?.uid || localPathNode(current) !== localPathNode(volume))
      throw new OperationError("rejected", "the volume has changed meanwhile", { remedy: "repeat the command" });
    return withAwaitedRestore(target === undefined ? current : placedOn(target, current), restore);
  });
  return id;
}

async function sourceFor(
  intent: RestoreIntent,
  found: FoundClaim,
  usesPoints: boolean,
  context: RestoreContext,
): Promise<Pick<FileRestore, "source" | "path"> & { readonly text: string }> {
  const { claim, path, fromDir } = intent;
  if (fromDir !== undefined) {
    const text = `Restoring ${subjectOf(intent)} from ${fromDir}, with the owners and modes that they have there.`;
    return { source: { kind: "upload" }, path, text };
  }
  if (!intent.undo) {
    const { copy, text } = await findCopy(intent, found, usesPoints, context);
    return { source: sourceOf(copy), path, text: `Restoring ${subjectOf(intent)} from ${text}.` };
  }
  const { replaced, unknown } = await context.progress.step("Finding what was replaced", () =>
    readClaimCopies(context.client, { ...found, claim: claim.key }, context.signal),
  );
  if (replaced === undefined) {
    const message = unknown.points ?? `the node keeps nothing that a restore of ${claim.key} has replaced`;
    throw new OperationError("notFound", message, {
      remedy: `choose a time from \`triarch volume list ${claim.key}\`, and pass it as --to-time`,
    });
  }
  const subject = subjectOf({ ...intent, path: replaced.path });
  return {
    source: { kind: "replaced" },
    text: `Bringing back ${subject} from before the restore of ${copyTimeText(replaced.atMs)}.`,
  };
}
