import { readFileSync } from "node:fs";

const capSysResource = 1n << 24n;

/**
 * The lowest OOM score adjustment that a container can be given. Lowering the score needs CAP_SYS_RESOURCE, which a
 * machine that is itself a container or a sandbox may lack. The container would then fail to start.
 */
export function oomScoreFloor(): number {
  const [, bounding = "0"] = /^CapBnd:\s*(\w+)$/m.exec(readFileSync("/proc/self/status", "utf8")) ?? [];
  if ((BigInt(`0x${bounding}`) & capSysResource) !== 0n) return -1000;
  return Math.max(0, Number(readFileSync("/proc/self/oom_score_adj", "utf8")));
}
