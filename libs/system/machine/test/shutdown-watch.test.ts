// The watch against stand-ins for logind's command-line clients, which keep their state in files.
import { existsSync } from "node:fs";
import { appendFile, chmod, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import t from "tap";
import { systemPlatform as platform } from "@triarch/platform";
import { waitFor } from "@triarch/test-support";
import { watchShutdown } from "../src/index.ts";

const programs = {
  busctl: `[ $1 = monitor ] && exec tail -s 0.05 -f signals; printf '{"data":%s}' "$(cat "$6")"`,
  "systemd-inhibit": "touch lock; cat; rm lock",
  systemctl: "echo 30000000 > InhibitDelayMaxUSec",
};

t.test("the lock is held until the preparation ends, and again after a cancelled shutdown", async (t) => {
  const folder = t.testdir({ signals: "", InhibitDelayMaxUSec: "5000000", PreparingForShutdown: "false" });
  for (const [name, script] of Object.entries(programs)) {
    await writeFile(join(folder, name), `#!/bin/sh\ncd "$(dirname "$0")"\n${script}\n`);
    await chmod(join(folder, name), 0o755);
  }
  process.env["PATH"] = `${folder}:${process.env["PATH"]}`;
  const announce = async (isPreparing: boolean): Promise<void> => {
    await writeFile(join(folder, "PreparingForShutdown"), String(isPreparing));
    await appendFile(join(folder, "signals"), "{}\n");
  };
  const isLocked = (): boolean => existsSync(join(folder, "lock"));
  const events: string[] = [];
  const stop = new AbortController();
  const prepare = async (delayMs: number): Promise<void> => void events.push(`${delayMs} ms, locked: ${isLocked()}`);
  const options = { reason: "test", wantedDelayMs: 30_000, configDir: folder, prepare };
  const watching = watchShutdown({ ...options, warn: (message) => events.push(message) }, stop.signal, { platform });
  await waitFor(isLocked);
  t.equal(await readFile(join(folder, "zz-triarch.conf"), "utf8"), "[Login]\nInhibitDelayMaxSec=30\n");
  await announce(true);
  await waitFor(() => !isLocked());
  await announce(false);
  await waitFor(isLocked);
  stop.abort();
  await watching;
  t.same(events, ["30000 ms, locked: true"]);
});
