// CSI volumes in real containers, with a driver in this process.
import { join } from "node:path";
import t from "tap";
import { resourceRefs } from "@triarch/client";
import { mountsBelow } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import { waitFor } from "@triarch/test-support";
import { driverName, startDriver } from "../support/csi-driver.ts";
import { namespace, podsOn } from "../support/pods.ts";
import { sessionRuntime, startTestNode } from "../support/test-node.ts";

const node = await startTestNode(sessionRuntime, "10.99.7.0/24");
const pods = podsOn(node);
const root = join(node.dataDir, "kubelet");
const driver = await startDriver(root, join(node.dataDir, "storage"));
t.teardown(() => driver.close().then(() => node.close()));
await pods.object(resourceRefs.csiDrivers, driverName, { spec: { attachRequired: false } });

async function boundVolume(name: string, volumeMode: string) {
  const common = { volumeMode, accessModes: ["ReadWriteOnce"] };
  const size = { storage: "1Mi" };
  const { metadata } = await pods.object(resourceRefs.persistentVolumeClaims, name, {
    spec: { ...common, resources: { requests: size }, volumeName: name },
  });
  const claimRef = { namespace, name, uid: metadata?.uid };
  await pods.object(resourceRefs.persistentVolumes, name, {
    spec: { ...common, capacity: size, claimRef, csi: { driver: driverName, volumeHandle: name } },
  });
  const [bound, status] = [
    { status: { phase: "Bound", capacity: size } },
    { type: "merge", subresource: "status" } as const,
  ];
  await node.client.patch(resourceRefs.persistentVolumeClaims, { namespace, name }, bound, status);
  return { name, persistentVolumeClaim: { claimName: name } };
}

t.test("a pod writes to a file system and reads a block device, and the next pod finds the files", async (t) => {
  const volumes = [await boundVolume("files", "Filesystem"), await boundVolume("raw", "Block")];
  const main = {
    volumeMounts: [{ name: "files", mountPath: "/files", subPath: "part" }],
    volumeDevices: [{ name: "raw", devicePath: "/dev/raw" }],
  };
  t.equal(await pods.output("writer", "echo kept > /files/f; head -c 5 /dev/raw | wc -c", main, { volumes }), "5");
  t.equal(await pods.output("reader", "cat /files/f", main, { volumes }), "kept");
  // The phase is final before the volumes are released.
  t.ok(
    await waitFor(async () => ((await mountsBelow(root, { platform })).length === 0 ? true : undefined), {
      what: "both are released",
    }),
  );
});
