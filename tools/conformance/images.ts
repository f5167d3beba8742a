// The container images that the suite runs: the real ones where their registry is reachable, otherwise stand-ins.
import { mkdtempDisposable } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { runCommand, tryCommand } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import type { Target } from "./target.ts";

const succeeds = async (...args: string[]): Promise<boolean> =>
  (await tryCommand("docker", args, { timeoutMs: 120_000, platform })).exitCode === 0;

/** A manifest of the DRA tests names it, although `--list-images` has another version. */
const unlistedImages = ["registry.k8s.io/e2e-test-images/sample-device-plugin:1.8.0"];

export async function imagesOf(e2e: string): Promise<readonly string[]> {
  return [...(await runCommand(e2e, ["--list-images"], { platform })).trim().split(/\s+/), ...unlistedImages];
}

/** @param buildOwn builds a suite's own stand-ins, in place of the general ones */
export async function prepareImages(
  e2e: string,
  offline: boolean,
  buildOwn?: () => Promise<void>,
): Promise<"real" | "stand-in"> {
  // Stand-ins that are already loaded hide the real images, whose names they carry.
  const isLoaded = await succeeds("image", "inspect", "conformance-base");
  const pause = /^\S+\/pause:\S+/m.exec(await runCommand(e2e, ["--list-images"], { platform }))?.[0];
  if (!isLoaded && !offline && pause !== undefined && (await succeeds("pull", pause))) return "real";
  if (buildOwn !== undefined) await buildOwn();
  else if (!isLoaded) await buildStandIns(e2e);
  return "stand-in";
}

async function buildStandIns(e2e: string): Promise<void> {
  const agnhost = process.env["AGNHOST"];
  if (agnhost === undefined) throw new Error("stand-in images need AGNHOST, the path of a static agnhost binary");
  await runCommand("bash", [join(import.meta.dirname, "stand-in-images.sh"), e2e, agnhost], {
    timeoutMs: 900_000,
    platform,
  });
}

/** Copies the stand-ins, which Docker builds, into the CRI runtime of each node. */
export async function importStandIns(e2e: string, target: Target): Promise<void> {
  const wanted = new Set(await imagesOf(e2e));
  const present = await runCommand("docker", ["images", "--format", "{{.Repository}}:{{.Tag}}"], { platform });
  const tags = present.split("\n").filter((tag) => tag !== "" && wanted.has(tag));
  await using folder = await mkdtempDisposable(join(tmpdir(), "triarch-images-"));
  const archive = join(folder.path, "stand-ins.tar");
  await runCommand("docker", ["save", "--output", archive, ...tags], { timeoutMs: 900_000, platform });
  await target.importImages(archive);
}
