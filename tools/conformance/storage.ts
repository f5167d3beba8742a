// The storage suite's surroundings: the CSI hostpath driver on one worker, the snapshot controller, and images for the tests that deploy a mock.
import { writeFile } from "node:fs/promises";
import { runCommand } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import {
  buildHostpathImage,
  hostpathDriver,
  hostpathObjects,
  hostpathPod,
  needsHostpathDriver,
} from "../../test/addons/hostpath-driver.ts";
import { addOnProgram, imageFromBinaries, needsAddOns } from "../../test/addons/images.ts";
import { installSnapshotController, needsSnapshotController } from "../../test/addons/snapshot-controller.ts";
import type { TestCluster } from "../../test/support/cluster.ts";

const node = "w1";

const driverDefinition = {
  StorageClass: { FromName: true },
  SnapshotClass: { FromName: true },
  ClientNodeName: node,
  InlineVolumes: [{ shared: true }],
  DriverInfo: {
    Name: hostpathDriver,
    TopologyKeys: ["topology.hostpath.csi/node"],
    SupportedSizeRange: { Min: "1Mi" },
    Capabilities: {
      block: true,
      controllerExpansion: true,
      exec: true,
      fsGroup: true,
      // Its volumes are directories, so a restored one is no larger than its source.
      FSResizeFromSourceNotSupported: true,
      multipods: true,
      nodeExpansion: true,
      offlineExpansion: true,
      onlineExpansion: true,
      persistence: true,
      pvcDataSource: true,
      readWriteOncePod: true,
      singleNodeVolume: true,
      snapshotDataSource: true,
      topology: true,
    },
  },
};

/** The manifest of the mock driver's snapshotter always pulls its image, which is built here. */
const localSnapshotter = `
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicy
metadata: {name: local-snapshotter}
spec:
  reinvocationPolicy: Never
  matchConstraints:
    resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods]}]
    objectSelector: {matchLabels: {app: csi-mockplugin-snapshotter}}
  mutations:
  - patchType: JSONPatch
    jsonPatch:
      expression: '[JSONPatch{op: "replace", path: "/spec/containers/0/imagePullPolicy", value: "IfNotPresent"}]'
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicyBinding
metadata: {name: local-snapshotter}
spec: {policyName: local-snapshotter}
`;

/** @returns the flags with which e2e.test tests the driver */
export async function prepareStorage(cluster: TestCluster): Promise<string[]> {
  const missing = needsHostpathDriver() || needsSnapshotController();
  if (missing !== false) throw new Error(missing);
  await buildHostpathImage();
  await installSnapshotController(cluster);
  const driver = hostpathPod({
    node,
    dataDir: cluster.file("volumes"),
    isController: true,
    takesSnapshots: true,
    flags: [`--nodeid=${node}`],
  });
  const manifests = [hostpathObjects, driver, localSnapshotter];
  await cluster.mustKubectl(["apply", "-f", "-"], { input: manifests.join("\n---\n") });
  const registered = `--for=jsonpath={.spec.drivers[0].name}=${hostpathDriver}`;
  await cluster.mustKubectl(["wait", registered, `csinode/${node}`, "--timeout=180s"], { timeoutMs: 200_000 });
  await writeFile(cluster.file("driver.json"), JSON.stringify(driverDefinition));
  return [`--storage.testdriver=${cluster.file("driver.json")}`];
}

/** Each gets the name of the real image, unless Docker has an image of that name. */
export async function buildMockImages(e2e: string): Promise<void> {
  const present = (await runCommand("docker", ["images", "--format", "{{.Repository}}:{{.Tag}}"], { platform })).split(
    "\n",
  );
  for (const [tag, name = ""] of (await runCommand(e2e, ["--list-images"], { platform })).matchAll(
    /^\S+\/sig-storage\/(\S+):\S+$/gm,
  )) {
    if (present.includes(tag) || needsAddOns(name) !== false) continue;
    const instructions = [`ENTRYPOINT ["/${name}"]`];
    await imageFromBinaries(tag, { programs: { [`/${name}`]: addOnProgram(name) }, instructions });
  }
}
