// Pulls, inspects, extracts and removes images.
import { once } from "node:events";
import { addAbortSignal, type Readable } from "node:stream";
import { pipeline } from "node:stream/promises";
import { digestAlias, imageNames, isDigestAlias, type ImageInfo, type PullOptions } from "@triarch/cri";
import { systemPlatform } from "@triarch/platform";
import { jsonLines, statusCodeOf, unlessMissing, type Engine } from "./engine.ts";
import { labelNames, type Labels } from "./labels.ts";

/** Pulls are cancelled when none of them has reported progress for this long. */
const pullStallMs = 120_000;
const extractTimeoutMs = 600_000;
/** Beyond this, the cache is emptied. */
const cachedDigestsMax = 1_024;

/** Docker downloads three layers at a time over all pulls, so a healthy pull can be silent while another progresses. */
const stallTimers = new Set<NodeJS.Timeout>();

interface PullLine {
  readonly error?: string;
  readonly errorDetail?: { readonly message?: string };
}

/** The registry digests of images, by image id. */
export class ImageDigests {
  readonly #engine: Engine;
  readonly #digests = new Map<string, readonly string[]>();

  constructor(engine: Engine) {
    this.#engine = engine;
  }

  /** @returns the digest in the repository of `reference`, or else in any; undefined for an image that was built locally */
  async of(imageId: string, reference: string): Promise<string | undefined> {
    let digests = this.#digests.get(imageId);
    if (digests === undefined) {
      const image = await inspect(this.#engine, imageId);
      const names = imageNames({ digests: image?.RepoDigests ?? [], tags: image?.RepoTags ?? [] });
      digests = names.filter((name) => name.includes("@"));
      if (this.#digests.size >= cachedDigestsMax) this.#digests.clear();
      this.#digests.set(imageId, digests);
    }
    if (digests.includes(reference)) return reference;
    const repository = reference.replace(/(:[^/@]*)?(@.*)?$/, "");
    return digests.find((digest) => digest.startsWith(`${repository}@`)) ?? digests[0];
  }
}

export async function imageInfo(engine: Engine, image: string): Promise<ImageInfo | undefined> {
  const found = await inspect(engine, await storedName(engine, image));
  return found && { id: found.Id, user: found.Config?.User ?? "" };
}

/** The name under which Docker knows an image. One that was loaded has an alias in place of its digest. */
export async function storedName(engine: Engine, image: string): Promise<string> {
  const alias = digestAlias(image);
  if (alias === undefined) return image;
  // Docker rejects the alias of a very long name, which may still be valid itself.
  const found = await inspect(engine, alias).catch((error: unknown) => {
    if (statusCodeOf(error) === undefined) throw error;
  });
  return found === undefined ? image : alias;
}

function inspect(engine: Engine, image: string) {
  return unlessMissing(engine.call("inspect image", () => engine.docker.getImage(checked(image)).inspect()));
}

/** @throws Error with the registry's message, which Docker sends as a line of a successful response */
export async function pullImage(engine: Engine, image: string, { credentials, signal }: PullOptions): Promise<string> {
  const authconfig = credentials && {
    username: credentials.username,
    password: credentials.password,
    identitytoken: credentials.identityToken,
  };
  const pull = (abortSignal: AbortSignal) => engine.docker.pull(withTag(checked(image)), { authconfig, abortSignal });
  const stream = (await engine.call("pull image", pull, { signal })) as Readable;
  if (signal !== undefined) addAbortSignal(signal, stream);
  const stall = setTimeout(() => stream.destroy(new Error(`no progress for ${pullStallMs / 1000} s`)), pullStallMs);
  stallTimers.add(stall);
  try {
    for await (const { error, errorDetail } of jsonLines<PullLine>(stream)) {
      if (error !== undefined || errorDetail !== undefined) throw new Error(errorDetail?.message ?? error);
      for (const timer of stallTimers) timer.refresh();
    }
  } finally {
    stallTimers.delete(stall);
    clearTimeout(stall);
  }
  const pulled = await imageInfo(engine, image);
  if (pulled === undefined) throw new Error(`image ${image} is missing after the pull`);
  return pulled.id;
}

/** An image's aliases go with its last tag, as Docker's own digests do. */
export async function removeImage(engine: Engine, image: string): Promise<boolean> {
  const remove = (name: string) =>
    unlessMissing(engine.call("remove image", () => engine.docker.getImage(checked(name)).remove()));
  const name = await storedName(engine, image);
  const found = await inspect(engine, name);
  try {
    if (found?.RepoTags?.some(isDigestAlias) !== true) {
      await remove(name);
      return true;
    }
    // Docker protects only the last name of an image that is in use.
    const filters = { ancestor: [found.Id] };
    const users = await engine.call("list containers", (abortSignal) =>
      engine.docker.listContainers({ all: true, filters, abortSignal }),
    );
    if (users.length > 0) return false;
    if (name !== found.Id) await remove(name);
    const left = (await inspect(engine, found.Id))?.RepoTags ?? [];
    if (left.every(isDigestAlias)) for (const alias of left) await remove(alias);
    return true;
  } catch (error) {
    if (statusCodeOf(error) === 409) return false;
    throw error;
  }
}

/** Docker exports only containers, so this creates one that never starts. */
export async function extractImage(
  engine: Engine,
  { image, directory, labels }: { readonly image: string; readonly directory: string; readonly labels: Labels },
  cancel: AbortSignal,
): Promise<void> {
  const options = {
    Image: await storedName(engine, image),
    Entrypoint: ["/none"],
    Labels: { ...labels, [labelNames.kind]: "export" },
  };
  const { id } = await engine.call("create container", (abortSignal) =>
    engine.docker.createContainer({ ...options, abortSignal }),
  );
  try {
    const archive = await engine.stream("export container", `/containers/${id}/export`, {});
    const signal = AbortSignal.any([cancel, AbortSignal.timeout(extractTimeoutMs)]);
    const args = ["-x", "--numeric-owner", "--anchored", "--exclude=dev/*", "--exclude=.dockerenv", "-C", directory];
    const tar = systemPlatform.programs.spawn("tar", args, { stdio: ["pipe", "ignore", "pipe"], signal });
    let problem = "";
    tar.stderr.on("data", (chunk: Buffer) => (problem = (problem + chunk.toString()).slice(-500)));
    const [copied] = await Promise.allSettled([pipeline(archive, tar.stdin, { signal }), once(tar, "close")]);
    signal.throwIfAborted();
    if (tar.exitCode !== 0) throw new Error(`cannot extract image ${image}: ${problem.trim()}`);
    if (copied.status === "rejected") throw copied.reason;
  } finally {
    await engine.remove(id);
  }
}

/** A reference becomes part of a URL path, so it must not be able to name another endpoint. */
function checked(image: string): string {
  if (/^[\w[][\w.:@/[\]-]*$/.test(image) && !image.includes("..")) return image;
  throw new Error(`invalid image reference ${JSON.stringify(image)}`);
}

/** Docker pulls every tag of a name that has none. */
function withTag(image: string): string {
  const last = image.slice(image.lastIndexOf("/") + 1);
  return last.includes(":") || last.includes("@") ? image : `${image}:latest`;
}
