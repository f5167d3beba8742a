// The volumes that a move has brought, whose files the operator copies.
import { mkdir, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import t from "tap";
import { claimed, needsRoot, podWith, volumeNode } from "./support/volume-node.ts";

const annotations = { "triarch.dev/expects-files": "true" };

for (const kind of ["local", "hostPath"]) {
  t.test(`an empty directory does not pass for a moved ${kind} volume`, needsRoot, async (t) => {
    const node = await volumeNode(t);
    const path = join(node.folder, "disk");
    await mkdir(join(path, "lost+found"), { recursive: true });
    node.bind({ [kind]: { path } }, { uid: "u1", annotations });
    await t.rejects(node.setUp(podWith("a", claimed)), /disk is empty.*annotate pv pv triarch.dev\/expects-files-/);

    await writeFile(join(path, "data"), "rows");
    t.equal((await node.setUp(podWith("b", claimed))).path, path);
    await rm(join(path, "data"));
    await node.restart();
    t.equal((await node.setUp(podWith("c", claimed))).path, path, "the application may empty it later");

    node.bind({ [kind]: { path } }, { uid: "u2" });
    t.equal((await node.setUp(podWith("d", claimed))).path, path, "without the annotation, it may be empty");
  });
}
