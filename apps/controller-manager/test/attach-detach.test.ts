// The attach/detach controller with its own role, against an API server. The test stands in for attacher and kubelets.
import t from "tap";
import { managedAttachAnnotation, type Event, type Node, type VolumeAttachment } from "@triarch/apimachinery";
import { resourceRefs } from "@triarch/client";
import { nameOf } from "@triarch/reconcile";
import { reportNode } from "./support/nodes.ts";
import { preparePictures } from "./support/picture-facts.ts";
import { withVirtualCluster, type VirtualCluster } from "./support/virtual-cluster.ts";

const namespace = "default";
const { volumeAttachments, nodes, pods, events, persistentVolumes, persistentVolumeClaims } = resourceRefs;
const status = { type: "merge", subresource: "status" } as const;
const uniqueName = "kubernetes.io/csi/disk.example.com^disk-1";

function prepare(informers: VirtualCluster["informers"]): void {
  preparePictures(informers);
  for (const ref of [volumeAttachments, events]) informers.get(ref);
}

t.setTimeout(120_000);
await withVirtualCluster({ prepare }, async ({ client, informers, until, time, silentNodes }) => {
  const attachments = () => informers.get<VolumeAttachment>(volumeAttachments).lister.list();
  const attachedNodes = () => attachments().map(({ spec }) => spec.nodeName);
  const reported = (name: string) => informers.get<Node>(nodes).lister.get(name)?.status?.volumesAttached;
  const createPod = (name: string, nodeName: string) =>
    client.create(pods, {
      metadata: { namespace, name },
      spec: {
        nodeName,
        containers: [{ name: "c", image: "img:1" }],
        volumes: [{ name: "data", persistentVolumeClaim: { claimName: "data" } }],
      },
    });

  await t.test("a volume stays on an unreachable node until that is out of service", async (t) => {
    const [accessModes, size] = [["ReadWriteOnce"], { storage: "1Gi" }];
    for (const name of ["n1", "n2"]) {
      silentNodes.add(name);
      const metadata = { annotations: { [managedAttachAnnotation]: "true" } };
      await client.patch(nodes, { name }, { metadata }, { type: "merge" });
    }
    await client.create(persistentVolumes, {
      metadata: { name: "disk" },
      spec: { accessModes, capacity: size, csi: { driver: "disk.example.com", volumeHandle: "disk-1" } },
    });
    await client.create(persistentVolumeClaims, {
      metadata: { namespace, name: "data" },
      spec: { accessModes, resources: { requests: size } },
    });
    await until(() => informers.get(resourceRefs.serviceAccounts).lister.get("default/default") !== undefined);
    await createPod("first", "n1");
    await until(() => attachments().length === 1);
    const name = nameOf(attachments()[0] ?? {});
    t.match(name, /^csi-[\da-f]{64}$/);
    t.equal(reported("n1"), undefined);
    await client.patch(volumeAttachments, { name }, { status: { attached: true } }, status);
    await until(() => reported("n1")?.[0]?.name === uniqueName);
    await client.patch(nodes, { name: "n1" }, { status: { volumesInUse: [uniqueName] } }, status);

    await reportNode(client, time, "n1", false);
    await client.delete(pods, { namespace, name: "first" }, { gracePeriodSeconds: 0 });
    await createPod("second", "n2");
    const stored = informers.get<Event>(events).lister;
    await until(() => stored.list().some(({ message }) => message?.startsWith("Multi-Attach error")));
    await time.sleep(10_000);
    t.same(attachedNodes(), ["n1"], "its pod is gone, but its node may still write");

    const taints = [{ key: "node.kubernetes.io/out-of-service", effect: "NoExecute" }];
    await client.patch(nodes, { name: "n1" }, { spec: { taints } }, { type: "merge" });
    await until(() => attachedNodes().includes("n2"));
    t.same([attachedNodes(), reported("n1")], [["n2"], undefined]);
  });

  await t.test("a driver that needs no attachment gets none", async (t) => {
    const driver = { metadata: { name: "disk.example.com" }, spec: { attachRequired: false } };
    await client.create(resourceRefs.csiDrivers, driver);
    await t.resolves(until(() => attachments().length === 0));
  });
});
