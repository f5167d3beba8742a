// `npm run check:traefik`: fails unless the built-in ingress pins a current Traefik. Go lists the releases of its module.
import { execFileSync } from "node:child_process";
import { tmpdir } from "node:os";
import { traefikImage } from "../../libs/control/apiserver/src/manifests/traefik.ts";
import { pinProblem } from "./pin-problem.ts";

const args = ["list", "-m", "-versions", "github.com/traefik/traefik/v3"];
const released = execFileSync("go", args, { cwd: tmpdir(), encoding: "utf8", timeout: 120_000 }).split(/\s+/);
const problem = pinProblem(traefikImage.replace(/.*:/, ""), released);
if (problem === undefined) console.log(`${traefikImage} is current`);
else {
  console.error(`error: Traefik ${problem} in libs/control/apiserver/src/manifests/traefik.ts`);
  process.exitCode = 1;
}
