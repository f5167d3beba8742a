import { spawnSync } from "node:child_process";

/** For systems without /proc, such as macOS. Undefined if the process has exited. */
export function startTimeByPs(pid: number): string | undefined {
  // The text is stored and compared, so it must not depend on the caller's settings.
  const env = { PATH: "/bin:/usr/bin", LC_ALL: "C", TZ: "UTC" };
  const { stdout } = spawnSync("ps", ["-o", "stat=", "-o", "lstart=", "-p", String(pid)], { env, encoding: "utf8" });
  // There is no output if `ps` could not be started.
  const [state = "Z", ...startTime] = (stdout as string | undefined)?.match(/\S+/g) ?? [];
  return state.startsWith("Z") ? undefined : startTime.join(" ");
}
