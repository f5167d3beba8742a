// Images that are built from the machine's static busybox, so that no registry is needed.
import { createHash } from "node:crypto";
import { createReadStream } from "node:fs";
import { chmod, copyFile, mkdir, mkdtemp, readFile, rm, symlink, writeFile } from "node:fs/promises";
import { arch, tmpdir } from "node:os";
import { join } from "node:path";
import { Readable } from "node:stream";
import { text } from "node:stream/consumers";
import type Docker from "dockerode";
import { systemPlatform } from "@triarch/platform";
import { readCommand, runCommand } from "./command.ts";
import { findStaticBusybox } from "./system-files.ts";

/** The image of the example, and of sandboxes on Docker. */
export const localImage = "triarch/busybox:local";
/** The same files with a command that waits, for a runtime that starts the sandbox image as it is. */
export const localPauseImage = "triarch/pause:local";

/** In a kubelet's data directory. `image import` writes it, and the kubelet then lists its images again. */
export const importMarkerName = "images-changed";

const hashLabel = "triarch.dev/busybox-sha256";
const directoryModes = { ".": 0o755, tmp: 0o1777, root: 0o700 };
const plainDirectories = ["bin", "etc", "proc", "sys", "dev", "var", "usr", "www"];
const accountFiles = {
  "etc/passwd": "root:x:0:0:root:/root:/bin/sh\nnobody:x:65534:65534:nobody:/:/bin/false\n",
  "etc/group": "root:x:0:\nnogroup:x:65534:\n",
};

/** Fields of an OCI image configuration. */
export type ImageSettings = Readonly<{ Cmd?: readonly string[]; User?: string; Env?: readonly string[] }>;

/** The shell's `wait` also reaps the orphans of a shared process namespace. */
export const pauseSettings: ImageSettings = {
  Cmd: ["sh", "-c", "while :; do sleep 2147483647 & wait; done"],
  User: "65535:65535",
};

/**
 * Builds the local image in Docker, unless it exists and was built from the machine's present busybox.
 * @returns true if it was built now
 * @throws Error if there is neither the image nor a static busybox
 */
export async function ensureLocalImage(docker: Docker, tag = localImage): Promise<boolean> {
  const [existing] = await docker.listImages({ filters: { reference: [tag] } });
  const busybox = await findStaticBusybox({ platform: systemPlatform });
  const builtFrom = (existing?.Labels as Record<string, string> | null | undefined)?.[hashLabel];
  if (existing !== undefined && (busybox === undefined || builtFrom === (await sha256Of(busybox)))) return false;
  await withBusyboxArchive({ [tag]: {} }, (archive) => loadDockerImages(docker, archive));
  return true;
}

/** @returns the names of the images. @throws Error with Docker's message, which is a line of a successful response */
export function loadDockerImages(docker: Docker, archive: string): Promise<readonly string[]> {
  return streamIntoDocker(docker, createReadStream(archive));
}

/** As `loadDockerImages`. @throws also the archive's error, or the signal's reason */
export async function streamIntoDocker(
  docker: Docker,
  archive: AsyncIterable<Uint8Array>,
  signal?: AbortSignal,
): Promise<readonly string[]> {
  type Line = {
    readonly stream?: string;
    readonly error?: string;
    readonly errorDetail?: { readonly message?: string };
  };
  const failed = new AbortController();
  const abortSignal = AbortSignal.any([failed.signal, ...(signal === undefined ? [] : [signal])]);
  const input = Readable.from(archive, { objectMode: false }).on("error", (error) => failed.abort(error));
  let response: string;
  try {
    response = await text(await docker.loadImage(input, { quiet: true, abortSignal }));
  } catch (error) {
    abortSignal.throwIfAborted();
    throw error;
  } finally {
    input.destroy();
  }
  const lines = response.split("\n").flatMap((line) => (line.trim() === "" ? [] : [JSON.parse(line) as Line]));
  for (const { error, errorDetail } of lines) {
    if (error !== undefined || errorDetail !== undefined) throw new Error(errorDetail?.message ?? error);
  }
  return lines.flatMap(({ stream = "" }) => /^Loaded image(?: ID)?: (\S+)/.exec(stream)?.[1] ?? []);
}

/** Writes busybox images as a temporary `docker save` archive. The same busybox gives the same image ids. */
export async function withBusyboxArchive<T>(
  images: Readonly<Record<string, ImageSettings>>,
  use: (archive: string) => Promise<T>,
): Promise<T> {
  const busybox = await findStaticBusybox({ platform: systemPlatform });
  if (busybox === undefined) {
    throw new Error("the local image needs a statically linked busybox; install busybox-static, or set --pause-image");
  }
  const folder = await mkdtemp(join(tmpdir(), "triarch-image-"));
  try {
    await writeFileTree(join(folder, "root"), busybox);
    await pack(join(folder, "layer.tar"), join(folder, "root"), ["."]);
    const rootfs = { type: "layers", diff_ids: [`sha256:${await sha256Of(join(folder, "layer.tar"))}`] };
    const defaults = { Cmd: ["/bin/sh"], Env: ["PATH=/bin"], Labels: { [hashLabel]: await sha256Of(busybox) } };
    const manifest = [];
    for (const [tag, settings] of Object.entries(images)) {
      const architecture = arch() === "x64" ? "amd64" : arch();
      const config = { architecture, os: "linux", config: { ...defaults, ...settings }, rootfs };
      const file: string = `config-${manifest.length}.json`;
      await writeFile(join(folder, file), JSON.stringify(config));
      manifest.push({ Config: file, RepoTags: [tag], Layers: ["layer.tar"] });
    }
    await writeFile(join(folder, "manifest.json"), JSON.stringify(manifest));
    const archive = join(folder, "image.tar");
    await pack(archive, folder, ["manifest.json", "layer.tar", ...manifest.map(({ Config }) => Config)]);
    return await use(archive);
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}

/** Every mode is set explicitly, because the umask may be 077. */
async function writeFileTree(root: string, busybox: string): Promise<void> {
  const modes = { ...directoryModes, ...Object.fromEntries(plainDirectories.map((name) => [name, 0o755])) };
  for (const [name, mode] of Object.entries(modes)) {
    await mkdir(join(root, name), { recursive: true });
    await chmod(join(root, name), mode);
  }
  for (const [name, content] of Object.entries(accountFiles)) {
    await writeFile(join(root, name), content);
    await chmod(join(root, name), 0o644);
  }
  await copyFile(busybox, join(root, "bin/busybox"));
  await chmod(join(root, "bin/busybox"), 0o755);
  for (const applet of (await readCommand(busybox, ["--list"], { platform: systemPlatform })).split("\n")) {
    if (applet !== "" && applet !== "busybox") await symlink("busybox", join(root, "bin", applet));
  }
}

async function pack(archive: string, directory: string, names: readonly string[]): Promise<void> {
  const reproducible = ["--owner=0", "--group=0", "--numeric-owner", "--mtime=@0", "--sort=name"];
  await runCommand("tar", [...reproducible, "-C", directory, "-cf", archive, ...names], { platform: systemPlatform });
}

async function sha256Of(file: string): Promise<string> {
  return createHash("sha256")
    .update(await readFile(file))
    .digest("hex");
}
