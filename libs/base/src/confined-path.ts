// Builds file paths from untrusted parts: fields of API objects, and names in archives and journals. The check is
// lexical. Below a directory that an untrusted process can write, the caller must also avoid following symbolic links.
import { utf8 } from "./bytes.ts";

/** Linux's NAME_MAX and PATH_MAX. */
const nameBytesMax = 255;
const pathBytesMax = 4096;
const quotedCharactersMax = 200;

const remedies = {
  absolute: "must not be an absolute path",
  parent: "must not contain '..'",
  root: "must name a file or directory below its root",
  nul: "must not contain a NUL character",
  tooLong: `must have at most ${pathBytesMax} bytes, and at most ${nameBytesMax} in each name`,
  notAName: "must be a single file name",
} as const;

export type PathErrorCode = keyof typeof remedies;

export class PathError extends Error {
  override readonly name = "PathError";
  readonly code: PathErrorCode;

  constructor(code: PathErrorCode, path: string) {
    super(`path ${JSON.stringify(path.slice(0, quotedCharactersMax))} ${remedies[code]}`);
    this.code = code;
  }
}

/**
 * Appends a relative path to a trusted root, without empty and `.` names: `a//./b/` becomes `ROOT/a/b`.
 *
 * @param options.allowRoot accept a path such as `.`, which names the root itself
 * @throws PathError unless the result is below the root
 */
export function confinedPath(root: string, path: string, options: { readonly allowRoot?: boolean } = {}): string {
  if (path.startsWith("/")) throw new PathError("absolute", path);
  if (path.includes("\0")) throw new PathError("nul", path);
  if (utf8(path).length > pathBytesMax) throw new PathError("tooLong", path);
  const names = path.split("/").filter((name) => name !== "" && name !== ".");
  if (names.includes("..")) throw new PathError("parent", path);
  if (names.some((name) => utf8(name).length > nameBytesMax)) throw new PathError("tooLong", path);
  if (names.length > 0) return [root.endsWith("/") ? root.slice(0, -1) : root, ...names].join("/");
  if (options.allowRoot === true) return root;
  throw new PathError("root", path);
}

/**
 * As `confinedPath`, where each part is exactly one level, so that no name can reach into the directory of another.
 * @throws PathError
 */
export function confinedNames(root: string, ...names: readonly string[]): string {
  const invalid = names.find((name) => !isFileName(name));
  if (invalid !== undefined) throw new PathError("notAName", invalid);
  return confinedPath(root, names.join("/"));
}

/** Whether a directory entry can have this name. */
export function isFileName(name: string): boolean {
  if (["", ".", ".."].includes(name) || name.includes("/") || name.includes("\0")) return false;
  return utf8(name).length <= nameBytesMax;
}
