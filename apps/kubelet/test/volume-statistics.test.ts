import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import t from "tap";
import { localPath } from "@triarch/apimachinery";
import { waitFor } from "@triarch/test-support";
import { claimed, needsRoot, podWith, volumeNode } from "./support/volume-node.ts";

t.test("a local-path claim reports its own files, and its file system's size", needsRoot, async (t) => {
  const node = await volumeNode(t);
  node.bind({}, { annotations: { "pv.kubernetes.io/provisioned-by": localPath.provisioner } });
  await writeFile(join((await node.setUp(podWith("a", claimed))).path, "file"), Buffer.alloc(2 ** 20, 1), {
    flush: true,
  });
  node.manager.statistics.round();
  const usage = await waitFor(() => node.manager.statistics.claimUsages()[0], { what: "it is measured" });
  t.match(usage, { claim: "data", inodesUsed: 2 });
  t.equal(Math.round((usage.usedBytes ?? 0) / 2 ** 20), 1);
  t.ok((usage.capacityBytes ?? 0) > (usage.availableBytes ?? Infinity));
});
