import { accessSync, constants } from "node:fs";
import { tmpdir } from "node:os";

const onDisk = "/var/tmp";

/** Where files as large as a snapshot go: $TMPDIR, else /var/tmp, because /tmp is often held in memory. */
export function largeTemporaryDirectory(): string {
  if (process.env["TMPDIR"]) return tmpdir();
  try {
    accessSync(onDisk, constants.W_OK);
    return onDisk;
  } catch {
    return tmpdir();
  }
}
