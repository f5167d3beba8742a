// What other programs read to find a node: its Lease's owner, its provider id, and the process that names its root folder.
import { readdir, readFile } from "node:fs/promises";
import { basename } from "node:path";
import t from "tap";
import type { Lease, Node } from "@triarch/apimachinery";
import { resourceRefs } from "@triarch/client";
import { waitFor } from "@triarch/test-support";
import { startTestNode } from "./support/test-node.ts";

const rootDir = t.testdir();
const flags = [`--csi-root-dir=${rootDir}`, "--lease-period=0.1", "--status-period=0.1"];
const node = await startTestNode("hollow", "10.99.7.0/24", flags);
const { client, name } = node;
t.teardown(() => node.close());

t.test("the Lease follows a Node that is deleted and registered again", async (t) => {
  const owningUid = (other?: string) =>
    waitFor(
      async () => {
        const lease = await client.get<Lease>(resourceRefs.leases, { namespace: "kube-node-lease", name });
        const uid = (await client.get<Node>(resourceRefs.nodes, { name }).catch(() => undefined))?.metadata?.uid;
        return uid !== other && lease.metadata?.ownerReferences?.[0]?.uid === uid ? uid : undefined;
      },
      { what: "the Node owns its Lease" },
    );
  const first = await owningUid();
  await client.delete(resourceRefs.nodes, { name });
  t.not(await owningUid(first), first);
});

t.test("a registered Node gets a provider id, and the annotation while there is a cloud provider", async (t) => {
  const restartedWith = async (...args: string[]) => {
    await node.stopKubelet();
    await node.startKubelet(args);
    const { metadata, spec } = await client.get<Node>(resourceRefs.nodes, { name });
    return [spec?.providerID, metadata?.annotations?.["alpha.kubernetes.io/provided-node-ip"]];
  };
  t.strictSame(await restartedWith("--cloud-provider=external", "--provider-id=c://1"), ["c://1", "127.0.0.1"]);
  t.strictSame(await restartedWith("--provider-id=c://2"), ["c://1", undefined]);
});

t.test(
  "a process named kubelet has --root-dir until the kubelet is killed",
  { skip: process.platform !== "linux" },
  async (t) => {
    const found = async (): Promise<string[][]> => {
      const pids = (await readdir("/proc")).filter((entry) => /^\d+$/.test(entry));
      const lines = await Promise.all(pids.map((pid) => readFile(`/proc/${pid}/cmdline`, "utf8").catch(() => "")));
      const commands = lines.map((line) => line.split("\0"));
      return commands.filter((words) => basename(words[0] ?? "") === "kubelet" && words.includes(rootDir));
    };
    t.strictSame(
      (await found()).map((words) => words[words.indexOf("--root-dir") + 1]),
      [rootDir],
    );
    await node.stopKubelet("SIGKILL");
    await waitFor(async () => ((await found()).length === 0 ? true : undefined), { what: "the process has exited" });
  },
);
