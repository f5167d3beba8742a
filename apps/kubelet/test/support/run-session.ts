// Usage: run-session.ts SESSION docker|cri|crio
import { spawnSync } from "node:child_process";
import { isMountPoint } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import { needsCrio } from "./crio.ts";
import { runSession } from "./session.ts";

const runtime = (["cri", "crio"] as const).find((name) => name === process.argv[3]) ?? "docker";
const cniCache = "/var/lib/cni";

// CRI-O detaches every pod in this cache that it does not know, so it must not see those of other tests.
if (runtime === "crio" && (await needsCrio()) === false && !(await isMountPoint(cniCache, { platform }))) {
  const script = `mkdir -p ${cniCache} && mount -t tmpfs tmpfs ${cniCache} && exec "$@"`;
  const { status } = spawnSync("unshare", ["--mount", "sh", "-c", script, "sh", ...process.argv], { stdio: "inherit" });
  process.exitCode = status ?? 1;
} else await runSession(process.argv[2] ?? "", runtime);
