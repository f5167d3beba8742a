// Converts the arguments that Node's functions accept, and rejects the options that are not simulated.
import { constants, type PathLike } from "node:fs";
import { fileURLToPath } from "node:url";
import { unsupported } from "./errors.ts";
import { pathOnly } from "./system-calls.ts";

const { O_APPEND, O_CREAT, O_DIRECTORY, O_EXCL, O_NOFOLLOW, O_RDONLY, O_RDWR, O_TRUNC, O_WRONLY } = constants;
const supportedFlags = O_APPEND | O_CREAT | O_DIRECTORY | O_EXCL | O_NOFOLLOW | O_RDWR | O_TRUNC | O_WRONLY | pathOnly;
const flagsByLetter: Readonly<Record<string, number>> = { r: O_RDONLY, w: O_CREAT | O_TRUNC, a: O_CREAT | O_APPEND };

interface KnownOptions {
  readonly autoClose?: boolean;
  readonly bigint?: boolean;
  readonly dereference?: boolean;
  readonly encoding?: BufferEncoding | null;
  readonly end?: number;
  readonly filter?: (source: string, target: string) => unknown;
  readonly flag?: string | number;
  readonly flush?: boolean;
  readonly force?: boolean;
  readonly highWaterMark?: number;
  readonly mode?: number;
  readonly persistent?: boolean;
  readonly recursive?: boolean;
  readonly start?: number;
  readonly throwIfNoEntry?: boolean;
  readonly withFileTypes?: boolean;
}

export type Options = KnownOptions | BufferEncoding | null | undefined;
export type Data = string | ArrayBufferView;

export function optionsOf<Name extends keyof KnownOptions>(
  given: Options,
  ...supported: Name[]
): Pick<KnownOptions, Name> {
  const options: KnownOptions = typeof given === "string" ? { encoding: given } : (given ?? {});
  if (typeof options !== "object") unsupported(`a ${typeof options} in place of options`);
  for (const [name, value] of Object.entries(options)) {
    if (value !== undefined && !supported.some((known) => known === name)) unsupported(`the option ${name}`);
  }
  if (typeof options.mode === "string") unsupported("a mode that is a string");
  return options;
}

export function pathOf(path: PathLike): string {
  if (path instanceof URL) return fileURLToPath(path);
  if (typeof path === "string" || Buffer.isBuffer(path)) return path.toString();
  return unsupported(`a path of type ${typeof path}`);
}

export function flagsOf(flags: string | number): number {
  if (typeof flags === "number") return flags & ~supportedFlags ? unsupported(`the flags ${flags}`) : flags;
  if (!/^(r|[wa]x?)\+?$/.test(flags)) unsupported(`the flags ${flags}`);
  const access = flags.endsWith("+") ? O_RDWR : flags === "r" ? O_RDONLY : O_WRONLY;
  return (flagsByLetter[flags.charAt(0)] ?? 0) | access | (flags.includes("x") ? O_EXCL : 0);
}

export function isData(data: unknown): data is Data {
  return typeof data === "string" || ArrayBuffer.isView(data);
}

/** The result shares the memory of a view. */
export function bytesOf(data: Data, encoding?: BufferEncoding | null): Uint8Array {
  if (typeof data === "string") return Buffer.from(data, encoding ?? "utf8");
  if (!isData(data)) unsupported(`data of type ${typeof data}`);
  return new Uint8Array(data.buffer, data.byteOffset, data.byteLength);
}

export function decoded(bytes: Buffer, encoding: BufferEncoding | null | undefined): Buffer | string {
  return encoding === undefined || encoding === null ? bytes : bytes.toString(encoding);
}

export type WriteArguments = [
  data: Data,
  offsetOrPosition?: number | null,
  lengthOrEncoding?: number | BufferEncoding,
  position?: number | null,
];

/** Node takes `(buffer, offset, length, position)` or `(string, position, encoding)`. */
export function writeOf(...[data, second, third, position]: WriteArguments): [Uint8Array, number | null] {
  if (typeof second === "object" && second !== null) unsupported("options for write");
  if (typeof data === "string") return [bytesOf(data, typeof third === "string" ? third : null), positionOf(second)];
  const offset = second ?? 0;
  return [bytesOf(data).subarray(offset, typeof third === "number" ? offset + third : undefined), positionOf(position)];
}

export function positionOf(position: number | null | undefined): number | null {
  return position === undefined || position === null || position < 0 ? null : Number(position);
}
