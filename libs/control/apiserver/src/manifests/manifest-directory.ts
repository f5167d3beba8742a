// Scans the manifests directory. A file is read once it has looked the same in two scans, so a copy in progress is not.
import { hash } from "node:crypto";
import type { Stats } from "node:fs";
import { join } from "node:path";
import { decodeText } from "@triarch/base";
import type { Platform } from "@triarch/platform";
import { type ManifestObject, parseManifest } from "./parse-manifest.ts";

export type ManifestFile =
  | {
      readonly kind: "valid";
      /** Independent of the encoding and the line endings. */
      readonly digest: string;
      readonly objects: readonly ManifestObject[];
      /** It ends in the middle of a line, as a file does that was cut off. */
      readonly mayBeTruncated: boolean;
    }
  | { readonly kind: "empty" }
  /** The path is a file or a folder whose content is not known. What it held before still counts as held. */
  | { readonly kind: "changing" }
  | { readonly kind: "invalid"; readonly problem: string };

/** By path relative to the directory, which is itself the empty path. */
export type Scan = ReadonlyMap<string, ManifestFile>;

const filesMax = 500;
const fileBytesMax = 32 * 1024 * 1024;
/** Also ends a cycle of symbolic links. */
const depthMax = 4;
const worldWritable = 0o002;

export class ManifestDirectory {
  readonly #platform: Platform;
  readonly #root: string;
  #known = new Map<string, { readonly signature: string; readonly file: ManifestFile }>();

  constructor(platform: Platform, root: string) {
    this.#platform = platform;
    this.#root = root;
  }

  /** Never throws. Cost: one `stat` for each unchanged file. */
  async scan(signal: AbortSignal): Promise<Scan> {
    const previous = this.#known;
    this.#known = new Map();
    const scan = new Map<string, ManifestFile>();
    for await (const [path, found] of this.#walk("", 0)) {
      if (scan.size >= filesMax) return new Map([["", invalid(`has more than ${filesMax} manifests; merge some`)]]);
      if (typeof found === "string") {
        scan.set(path, invalid(found));
        continue;
      }
      const signature = signatureOf(found);
      const before = previous.get(path);
      let file: ManifestFile = before?.signature === signature ? before.file : { kind: "changing" };
      try {
        if (file.kind === "changing" && before?.signature === signature)
          file = await this.#read(path, signature, signal);
        scan.set(path, file);
      } catch (error) {
        // It stays `changing`, so the next scan tries again.
        scan.set(path, invalid(unreadable(error)));
      }
      this.#known.set(path, { signature, file });
    }
    return scan;
  }

  /** Yields each manifest, and each path that cannot be used with the reason. Hidden names are skipped. */
  async *#walk(path: string, depth: number): AsyncGenerator<readonly [string, Stats | string]> {
    const location = join(this.#root, path);
    try {
      const stats = await this.#platform.files.stat(location);
      if (!stats.isDirectory() && path !== "" && !/\.(ya?ml|json)$/i.test(path)) return;
      const problem = problemOf(stats, depth);
      if (problem !== undefined || stats.isFile()) {
        yield [path, problem ?? stats];
        return;
      }
      const names = (await this.#platform.files.readdir(location)).filter(
        (name) => !name.startsWith(".") && name !== "lost+found",
      );
      for (const name of names.sort()) yield* this.#walk(join(path, name), depth + 1);
    } catch (error) {
      yield [path, unreadable(error)];
    }
  }

  async #read(path: string, signature: string, signal: AbortSignal): Promise<ManifestFile> {
    const location = join(this.#root, path);
    const bytes = await this.#platform.files.readFile(location);
    if (signatureOf(await this.#platform.files.stat(location)) !== signature) return { kind: "changing" };
    try {
      const text = decodeText(bytes);
      const objects = await parseManifest(this.#platform, text, signal);
      if (objects === undefined) return { kind: "empty" };
      const mayBeTruncated = !text.endsWith("\n") && !/^\s*\{/.test(text);
      return { kind: "valid", digest: hash("sha256", text).slice(0, 16), objects, mayBeTruncated };
    } catch (error) {
      return invalid((error as Error).message);
    }
  }
}

function problemOf(stats: Stats, depth: number): string | undefined {
  if ((stats.mode & worldWritable) !== 0)
    return "is writable by every user, who could become cluster-admin; run chmod o-w";
  if (stats.isDirectory()) return depth > depthMax ? `is nested more than ${depthMax} folders deep` : undefined;
  if (depth === 0) return "is not a directory";
  if (!stats.isFile()) return "is not a regular file";
  return stats.size > fileBytesMax ? `is larger than ${fileBytesMax / 1024 / 1024} MiB; split it` : undefined;
}

function signatureOf({ ino, size, mtimeMs, ctimeMs }: Stats): string {
  return [ino, size, mtimeMs, ctimeMs].join();
}

function unreadable(error: unknown): string {
  return `cannot be read (${(error as NodeJS.ErrnoException).code}); check the path and its permissions`;
}

function invalid(problem: string): ManifestFile {
  return { kind: "invalid", problem };
}
