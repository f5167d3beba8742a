// With a scripted systemd. test/install/guest-suite.ts has the real one.
import { chmodSync, readFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { systemPlatform } from "@triarch/platform";
import { sentenceLogger } from "@triarch/telemetry";
import { ServiceNotifier } from "../src/systemd/systemd-notify.ts";
import { startUnit } from "../src/index.ts";

async function follow(timeoutMs: number, ...states: string[]) {
  const said: string[] = [];
  const outcome = await startUnit(
    "u.service",
    {
      timeoutMs,
      signal: new AbortController().signal,
      say: (line) => said.push(line),
      systemctl: async (verb) => (verb === "show" ? (states.shift() ?? "").replaceAll(";", "\n") : ""),
    },
    { platform: systemPlatform },
  );
  return { ...outcome, said };
}

t.test("a start is followed to its result", async (t) => {
  const queued = "ActiveState=failed;Job=17;NRestarts=4;StatusText=of the last run";
  const waiting = "ActiveState=activating;SubState=start;NRestarts=0;StatusText=waiting: a=b";
  t.same(await follow(60_000, queued, waiting, "ActiveState=active;StatusText=ready"), {
    kind: "ready",
    status: "ready",
    said: ["waiting: a=b"],
  });
  t.match(await follow(0, waiting), { kind: "waiting" });
  for (const state of ["activating;SubState=auto-restart", "activating;NRestarts=1", "failed;Job=", "inactive;Job="])
    t.match(await follow(60_000, `ActiveState=${state}`), { kind: "failed" }, state);
});

t.test("systemd is told of each change, and of readiness once", async (t) => {
  const folder = t.testdir({ "systemd-notify": '#!/bin/sh\necho "$*" >>"$NOTIFY_SOCKET"\n' });
  chmodSync(join(folder, "systemd-notify"), 0o755);
  process.env["PATH"] = `${folder}:${process.env["PATH"] ?? ""}`;
  const env = { NOTIFY_SOCKET: join(folder, "sent") };
  const notifier = new ServiceNotifier(
    systemPlatform,
    env,
    sentenceLogger((line) => t.fail(line)),
  );
  for (const status of ["a", "a", "up", "up", "b", "up"]) await notifier.update(status, status === "up");
  t.equal(readFileSync(join(folder, "sent"), "utf8"), "--status=a\n--status=up --ready\n--status=b\n--status=up\n");
  t.same(env, {}, "child processes do not inherit the socket");
});
