// The CSI snapshot controller and its custom resources, from their own manifests.
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import type { TestCluster } from "../support/cluster.ts";
import { hostpathDriver } from "./hostpath-driver.ts";
import { addOnProgram, imageFromBinaries, imagesIn, needsAddOns } from "./images.ts";

const timeoutMs = 180_000;

export function needsSnapshotController(): string | false {
  return needsAddOns("snapshot-controller", "snapshot-crds", "snapshot-manifests", "csi-snapshotter");
}

/**
 * Also creates the VolumeSnapshotClass `hostpath`. Start the hostpath driver afterwards, with `takesSnapshots`: its
 * provisioner looks for the custom resources only when it starts.
 * @returns the images that it has built, for the caller to remove
 */
export async function installSnapshotController(cluster: TestCluster): Promise<readonly string[]> {
  const manifests = join(addOnProgram("snapshot-manifests"), "snapshot-controller");
  const images = imagesIn(await readFile(join(manifests, "setup-snapshot-controller.yaml"), "utf8"));
  const programs = { "/snapshot-controller": addOnProgram("snapshot-controller") };
  for (const tag of images)
    await imageFromBinaries(tag, { programs, instructions: ['ENTRYPOINT ["/snapshot-controller"]'] });
  await cluster.mustKubectl(["apply", "-k", addOnProgram("snapshot-crds")], { timeoutMs });
  await cluster.mustKubectl(["wait", "--for=condition=Established", "crd", "--all"], { timeoutMs });
  await cluster.mustKubectl(["apply", "-k", manifests], { timeoutMs });
  const input = `
apiVersion: snapshot.storage.k8s.io/v1
kind: VolumeSnapshotClass
metadata: {name: hostpath}
driver: ${hostpathDriver}
deletionPolicy: Delete`;
  await cluster.mustKubectl(["apply", "-f", "-"], { input, timeoutMs });
  return images;
}
