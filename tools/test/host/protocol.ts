// The runner writes a request as a line of JSON to the host's descriptor 3, and reads the file's TAP from its stdout.

export const requestDescriptor = 3;

export interface FileRequest {
  readonly cwd: string;
  /** Relative to `cwd`. */
  readonly file: string;
  readonly timeoutMs: number;
}

/** Follows the TAP of a file that has passed and left nothing in the event loop. After any other file the host exits. */
export const readyLine = "# ready for the next file\n";

/** The prefix of a file's `t.testdir()` folders, as tap would name it. */
export function fixturesOf(file: string): string {
  return `.tap/fixtures/${file.replace(/[^\w.-]+/g, "-")}`;
}
