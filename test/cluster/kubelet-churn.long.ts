// Fifty kubelet kills and a Docker restart during pod churn leak nothing and run no pod twice. The test has its own Docker
// Engine, in its own mount and network namespaces.
import { spawnSync } from "node:child_process";
import { needsContainers } from "../support/requirements.ts";

const skip = await needsContainers();
const isolate = 'mount -t tmpfs tmpfs /run && ip link set lo up && exec "$@"';
const args = [
  "--mount",
  "--net",
  "sh",
  "-c",
  isolate,
  "sh",
  process.execPath,
  `${import.meta.dirname}/churn-session.ts`,
];
if (skip === false) process.exitCode = spawnSync("unshare", args, { stdio: "inherit" }).status ?? 1;
else console.log(`TAP version 14\nok 1 - kubelet churn # SKIP ${skip}\n1..1`);
