import { constants } from "node:fs";
import type { WithPlatform } from "@triarch/platform";

const onDisk = "/var/tmp";

/** Where files as large as a snapshot go: $TMPDIR, else /var/tmp, because /tmp is often held in memory. */
export function largeTemporaryDirectory({ platform }: WithPlatform): string {
  if (platform.process.env["TMPDIR"]) return platform.os.tmpdir();
  try {
    platform.files.accessSync(onDisk, constants.W_OK);
    return onDisk;
  } catch {
    return platform.os.tmpdir();
  }
}
