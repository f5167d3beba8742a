// Local Docker images of add-ons, made from their programs, so that the tests need no registry.
import { existsSync } from "node:fs";
import { chmod, cp, mkdir, mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { basename, dirname, join } from "node:path";
import { dockerClient, ensureLocalImage, localImage, runCommand, tryCommand } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import { programsFolder } from "@triarch/test-support";

const dockerTimeoutMs = 300_000;

/** The path of a program or file of tools/test/programs/pins.ts. */
export function addOnProgram(name: string): string {
  return join(programsFolder(), name);
}

/** False, or the reason why a test that needs these files is skipped. */
export function needsAddOns(...names: readonly string[]): string | false {
  const missing = names.filter((name) => !existsSync(addOnProgram(name)));
  return missing.length === 0 ? false : `run: npm run test:programs ${missing.join(" ")}`;
}

/** The names of the images in a manifest. */
export function imagesIn(manifest: string): readonly string[] {
  return [...new Set([...manifest.matchAll(/^ +image: "?(\S+:[\w.-]+)"?$/gm)].flatMap((match) => match[1] ?? []))];
}

export interface ImageContent {
  /** From a path in the image to a program on this machine. Its shared libraries are copied too. */
  readonly programs: Readonly<Record<string, string>>;
  /** From a path in the image to a file or directory on this machine. */
  readonly files?: Readonly<Record<string, string>>;
  /** Dockerfile instructions, such as `ENTRYPOINT ["/manager"]` or `USER 65532`. */
  readonly instructions?: readonly string[];
}

/** Builds an image from the local busybox image and the given content. */
export async function imageFromBinaries(tag: string, content: ImageContent): Promise<void> {
  await ensureLocalImage(dockerClient());
  const root = await mkdtemp(join(tmpdir(), "triarch-addon-"));
  const container = (await docker("create", localImage)).trim();
  try {
    await copyContent(content, root);
    await docker("cp", `${root}/.`, `${container}:/`);
    await docker("commit", ...commitFlags(content), container, tag);
  } finally {
    await docker("rm", container);
    await rm(root, { recursive: true, force: true });
  }
}

/** @param root an existing folder */
export async function copyContent({ programs, files = {} }: ImageContent, root: string): Promise<void> {
  await chmod(root, 0o755);
  const libraries = (await Promise.all(Object.values(programs).map(librariesOf))).flat();
  // An image has no ld.so.cache, through which this machine may find a library outside the loader's own folders.
  const placesOf = (path: string) => (/^(\/usr)?\/lib/.test(path) ? [path] : [path, join("/usr/lib", basename(path))]);
  const placed = new Map(libraries.flatMap((path) => placesOf(path).map((place) => [place, path] as const)));
  const copies = [...Object.entries({ ...files, ...programs }), ...placed];
  for (const [target, source] of copies) {
    await mkdir(dirname(join(root, target)), { recursive: true });
    await cp(source, join(root, target), { recursive: true, dereference: true });
  }
  await runCommand("chmod", ["-R", "a+rX", root], { platform });
}

export function commitFlags({ instructions = [] }: ImageContent): readonly string[] {
  return ["ENV PATH=/usr/local/bin:/usr/bin:/bin", "CMD []", ...instructions].flatMap((change) => ["--change", change]);
}

export async function removeImages(tags: readonly string[]): Promise<void> {
  await tryCommand("docker", ["rmi", ...tags], { timeoutMs: dockerTimeoutMs, platform });
}

/** None for a static program. A position-independent one without libraries still needs the loader, as the shell does. */
async function librariesOf(program: string): Promise<readonly string[]> {
  const { stdout } = await tryCommand("ldd", [program], { platform });
  if (stdout.includes("statically linked") && program !== "/bin/sh") return librariesOf("/bin/sh");
  return [...stdout.matchAll(/(\/\S+) \(0x/g)].flatMap((match) => match[1] ?? []);
}

function docker(...args: readonly string[]): Promise<string> {
  return runCommand("docker", args, { timeoutMs: dockerTimeoutMs, platform });
}
