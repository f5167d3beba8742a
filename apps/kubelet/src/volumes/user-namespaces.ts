// The host ids of pods with `hostUsers: false`. Each pod gets its own range, which is recorded in its directory.
import { createHash } from "node:crypto";
import { dirname } from "node:path";
import type { IdRange } from "@triarch/cri";
import type { Platform } from "@triarch/platform";
import type { NodeDirectories } from "./node-directories.ts";

const length = 65_536;
/** Above the ranges that useradd hands out, and within the one that systemd reserves for containers. */
const firstHostId = 2 ** 30;
const rangesMax = 8_192;
const fileName = "user-namespace";

/** Idempotent. The choice and its record are one synchronous step, so two pods cannot take the same range. */
export function assignIdRange(platform: Platform, directories: NodeDirectories, podUid: string): IdRange {
  const recorded = (uid: string): number => {
    const file = directories.disk(uid, fileName);
    return platform.files.existsSync(file) ? Number(platform.files.readFileSync(file, "utf8")) : 0;
  };
  if (recorded(podUid) >= firstHostId) return { hostId: recorded(podUid), length };
  platform.files.mkdirSync(directories.disk(podUid), { recursive: true });
  const taken = new Set(platform.files.readdirSync(dirname(directories.disk(podUid))).map(recorded));
  // Workers that share a machine do not see each other's records, so the search starts at a hash.
  const start = createHash("sha256").update(podUid).digest().readUInt16BE();
  for (let step = 0; step < rangesMax; step += 1) {
    const hostId = firstHostId + ((start + step) % rangesMax) * length;
    if (taken.has(hostId)) continue;
    platform.files.writeFileSync(directories.disk(podUid, fileName), String(hostId), { flush: true });
    return { hostId, length };
  }
  throw new Error(`all ${rangesMax} id ranges for user namespaces are in use`);
}
