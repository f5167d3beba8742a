// No test here opens a real watchdog or loads a module. test/install/softdog.long.ts does that in an emulator.
import { spawn } from "node:child_process";
import t from "tap";
import { systemPlatform, type Platform } from "@triarch/platform";
import { loadSoftdog, watchdogAttributes } from "../src/index.ts";

/** A machine with a hardware watchdog, whose `modprobe` changes only this sysfs. */
function machineOf({ timeout = "", isInUse = false, hasModule = true }) {
  const commands: string[] = [];
  const attributes = (): Record<string, string> => ({
    "watchdog0/identity": "iTCO_wdt",
    ...(timeout && { "watchdog1/identity": "Software Watchdog\n", "watchdog1/timeout": timeout }),
  });
  const files = {
    existsSync: () => true,
    readdirSync: () => ["watchdog0", "watchdog1"],
    readFileSync: (path: string) => attributes()[path.replace("/sys/class/watchdog/", "")],
  };
  const modprobe = (_file: string, args: string[]) => {
    commands.push(args.slice(0, 2).join(" "));
    if (args[0] === "--remove") timeout = isInUse ? timeout : "";
    else if (hasModule) timeout ||= "10";
    return spawn("sh", ["-c", hasModule ? "true" : "echo Module softdog not found >&2; false"]);
  };
  return { commands, platform: { ...systemPlatform, files, programs: { spawn: modprobe } } as unknown as Platform };
}

t.test("softdog is loaded once, and found beside a hardware watchdog", async (t) => {
  const { platform, commands } = machineOf({});
  t.match(watchdogAttributes(platform, "softdog").problem, /is not loaded/);
  t.same([await loadSoftdog(platform), await loadSoftdog(platform)], [undefined, undefined]);
  t.same(commands, ["softdog soft_margin=10"]);
  t.match(watchdogAttributes(platform, "softdog"), { device: "/dev/watchdog1", timeoutMs: 10_000 });
});

t.test("one with another timeout is loaded again, unless it is in use", async (t) => {
  for (const [isInUse, timeoutMs] of [
    [false, 10_000],
    [true, 60_000],
  ] as const) {
    const { platform } = machineOf({ timeout: "60", isInUse });
    t.same([await loadSoftdog(platform), watchdogAttributes(platform, "softdog").timeoutMs], [undefined, timeoutMs]);
  }
});

t.test("a kernel without the module is named as the cause", async (t) => {
  t.match(await loadSoftdog(machineOf({ hasModule: false }).platform), /cannot load .*: Module softdog not found/);
});
