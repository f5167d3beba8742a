// conda-forge's Traefik, as an image with the name that the setting `ingress` uses.
import { join } from "node:path";
import { runCommand } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import { condaPrograms } from "@triarch/test-support";
import { traefikImage } from "../../libs/control/apiserver/src/manifests/traefik.ts";
import { imageFromBinaries, removeImages } from "../addons/images.ts";
import { needsContainers } from "../support/requirements.ts";
import type { HostLab } from "./host-lab.ts";
import type { LabHost } from "./lab-host.ts";

/** conda-forge lacks most patch releases, so this is its newest one of the pinned minor version. */
const findPrograms = (): Promise<string | undefined> =>
  condaPrograms(`traefik=${/:v(\d+\.\d+)\./.exec(traefikImage)?.[1]}`);

export async function needsTraefik(): Promise<string | false> {
  return (await needsContainers()) || ((await findPrograms()) === undefined && "micromamba cannot install Traefik");
}

/** @returns the path of the image's archive */
export async function traefikArchive({ lab }: HostLab): Promise<string> {
  const archive = join(lab.folder, "traefik.tar");
  const programs = { "/usr/local/bin/traefik": join((await findPrograms()) ?? "", "traefik") };
  await imageFromBinaries(traefikImage, { programs, instructions: ['ENTRYPOINT ["traefik"]'] });
  await runCommand("docker", ["save", "--output", archive, traefikImage], { timeoutMs: 300_000, platform });
  await removeImages([traefikImage]);
  return archive;
}

/** In place of Docker Hub. */
export async function loadTraefik(lab: HostLab, hosts: readonly LabHost[]): Promise<void> {
  const archive = await traefikArchive(lab);
  for (const host of hosts) {
    await host.upload(archive);
    await host.run("docker load --input traefik.tar; rm traefik.tar");
  }
}
