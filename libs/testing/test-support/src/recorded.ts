// Recordings of real Kubernetes components. The package's README states their origin.
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { gunzipSync } from "node:zlib";

/** A recording: the file of that name in `$RECORDED_DIR` if there is one, otherwise the committed one. */
export function recordedBytes(name: string): Buffer {
  const folder = process.env["RECORDED_DIR"] ?? "";
  if (folder !== "") {
    if (!existsSync(folder)) throw new Error(`RECORDED_DIR ${folder} does not exist; use an absolute path or unset it`);
    if (existsSync(join(folder, name))) return readFileSync(join(folder, name));
  }
  return gunzipSync(readFileSync(join(import.meta.dirname, "../recorded", `${name}.gz`)));
}

/** The non-empty lines of a JSON Lines recording, not parsed. */
export function recordedLines(name: string): string[] {
  return recordedBytes(name)
    .toString("utf8")
    .split(/\r?\n/)
    .filter((line) => line !== "");
}

/** The path of a temporary copy of a recording, which is removed when the process exits. */
export function recordedFile(name: string): string {
  const folder = mkdtempSync(join(tmpdir(), "triarch-recorded-"));
  process.once("exit", () => rmSync(folder, { recursive: true, force: true }));
  const file = join(folder, basename(name));
  writeFileSync(file, recordedBytes(name));
  return file;
}
