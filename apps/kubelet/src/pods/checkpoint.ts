// The state that a restarted kubelet needs to manage a pod while the API is unreachable. It holds Secret values, so it
// is stored on the tmpfs, and like the pod's sandbox it does not survive a reboot.
import type { Pod } from "@triarch/apimachinery";
import { isFileName } from "@triarch/base";
import type { Platform } from "@triarch/platform";
import type { Logger } from "@triarch/telemetry";
import type { NodeDirectories } from "../volumes/node-directories.ts";
import type { VolumePath } from "../volumes/volume-plugin.ts";
import { uidOf } from "../model/pod-containers.ts";

export interface Checkpoint {
  /** With the status that the kubelet computed last, which the API may not have received. */
  readonly pod: Pod;
  readonly volumes: Readonly<Record<string, VolumePath>>;
  /** The environment of each container's last start. */
  readonly environments: Readonly<Record<string, readonly (readonly [string, string])[]>>;
}

const formatVersion = 1;
const fileName = "checkpoint.json";

/** @returns a function that saves a pod's checkpoint if it has changed. Calls must not overlap. */
export function checkpointWriter(
  platform: Platform,
  directories: NodeDirectories,
): (checkpoint: Checkpoint) => Promise<void> {
  let saved = "";
  return async (checkpoint) => {
    // Such a pod cannot start, and its status must still be reported.
    if (!isFileName(uidOf(checkpoint.pod))) return;
    const metadata = { ...checkpoint.pod.metadata, managedFields: undefined };
    const text = JSON.stringify({ formatVersion, ...checkpoint, pod: { ...checkpoint.pod, metadata } });
    if (text === saved) return;
    const file = directories.memory(uidOf(checkpoint.pod), fileName);
    await platform.files.mkdir(directories.memory(uidOf(checkpoint.pod)), { recursive: true });
    await platform.files.writeFile(`${file}.new`, text, { mode: 0o600 });
    await platform.files.rename(`${file}.new`, file);
    saved = text;
  };
}

/** A pod without a usable checkpoint waits for the API. */
export async function readCheckpoints(
  platform: Platform,
  directories: NodeDirectories,
  logger?: Pick<Logger, "warn">,
): Promise<readonly Checkpoint[]> {
  const read = async (uid: string): Promise<Checkpoint[]> => {
    const text = await platform.files.readFile(directories.memory(uid, fileName), "utf8");
    const stored = JSON.parse(text) as Checkpoint & { readonly formatVersion: number };
    if (stored.formatVersion !== formatVersion) throw new Error(`unknown format version ${stored.formatVersion}`);
    return [stored];
  };
  const skip = (uid: string) => (error: NodeJS.ErrnoException) => {
    // A reboot leaves none.
    if (error.code !== "ENOENT")
      logger?.warn(
        { uid, error: error.code ?? error.name },
        "cannot read the checkpoint of a pod; it is managed again once the API responds",
      );
    return [];
  };
  return (await Promise.all([...(await directories.pods())].map((uid) => read(uid).catch(skip(uid))))).flat();
}
