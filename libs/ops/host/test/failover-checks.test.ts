import t from "tap";
import type { Settings } from "@triarch/plans";
import { systemPlatform, type Platform } from "@triarch/platform";
import { checkNodeFailover } from "../src/checks/failover-checks.ts";

const sysfs = "/sys/class/watchdog/watchdog0";
const softdog = { "/dev/watchdog": "", [`${sysfs}/options`]: "0x8180\n", [`${sysfs}/timeout`]: "30\n" };

/** @param machine the content of each file, and the output of each program. No real file can be opened. */
async function findings(settings: Settings, machine: Readonly<Record<string, string>>, unit?: string): Promise<string> {
  const files = { existsSync: (path: string) => path in machine, readFileSync: (path: string) => machine[path] };
  const checks = await checkNodeFailover(
    { ...systemPlatform, files: files as unknown as Platform["files"] },
    { role: "agent", name: "a1", address: "192.0.2.21", settings: { "node-failover": "10s", ...settings } },
    [{ name: "guard", unit }],
    async (program) => ({ exitCode: program in machine ? 0 : 1, stdout: machine[program] ?? "", stderr: "" }),
  );
  return checks.map(({ name, result, detail, remedy }) => `${name} ${result}: ${detail}; ${remedy}`).join("\n");
}

t.test("the guard's unit, and limits that are no faults", async (t) => {
  t.equal(await findings({ "node-failover": "0" }, {}), "");
  t.match(await findings({}, {}), /^guard unit warning.*\nwatchdog ok: none is configured.*softdog.*$/);
  t.match(
    await findings({}, { "systemd-detect-virt": "kvm\n" }, "g.service"),
    /guard unit ok[^]*machine ok: kvm: a paused/,
  );
});

t.test("the watchdog", async (t) => {
  const watchdog = (machine: Record<string, string>) => findings({ "watchdog-device": "/dev/watchdog" }, machine);
  const withSystemd = (timeout: string, device: string) =>
    watchdog({ ...softdog, systemctl: `WatchdogDevice=${device}\nRuntimeWatchdogUSec=${timeout}\n` });
  t.match(await watchdog(softdog), /watchdog ok.*30 s/);
  t.match(await watchdog({}), /watchdog failed.*does not exist/);
  t.match(await watchdog({ ...softdog, [`${sysfs}/nowayout`]: "1\n" }), /watchdog failed.*nowayout/);
  t.match(await watchdog({ ...softdog, [`${sysfs}/options`]: "0x8080\n" }), /watchdog failed.*no magic close/);
  t.match(await watchdog({ "/dev/watchdog": "" }), /watchdog warning.*does not show/);
  for (const device of ["", "/dev/watchdog0"])
    t.match(await withSystemd("30s", device), /failed: systemd uses.*system\.conf\.d/);
  t.match(await withSystemd("30s", "/dev/watchdog1"), /watchdog ok/);
  t.match(await withSystemd("0", ""), /watchdog ok/);
});
