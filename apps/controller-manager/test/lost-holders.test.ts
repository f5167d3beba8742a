// What releases the pods that a lost machine holds, and which of its pods stay.
import t from "tap";
import type { Lease, Pod } from "@triarch/apimachinery";
import { resourceRefs } from "@triarch/client";
import { anyMachineOf, holderLease, holderRecordOf, outOfServiceKey, type HolderRecord } from "@triarch/failover";
import { namespace, unreachable, withNodes } from "./support/guarded-nodes.ts";

const { nodes, pods, leases, replicaSets } = resourceRefs;
const timeout = 120_000;
t.setTimeout(170_000);

type Lab = Parameters<Parameters<typeof withNodes>[2]>[0];

function held(name: string, isFenced = true) {
  return { uid: `uid-${name}`, namespace, name, claims: [], isFenced };
}

function helpers({ client, informers }: Lab) {
  return {
    record: (node: string, fields: Partial<HolderRecord>) =>
      client.create(leases, holderLease({ id: anyMachineOf(node), node, pods: [], ...fields })),
    /** `ID:POD,POD` for each record. */
    holders: () =>
      informers
        .get<Lease>(leases)
        .lister.list()
        .flatMap((lease) => holderRecordOf(lease) ?? [])
        .map(({ id, pods }) => `${id}:${pods.map(({ name }) => name).join()}`)
        .sort()
        .join(" "),
    taint: (name: string) =>
      client.patch(
        nodes,
        { name },
        { spec: { taints: [{ key: outOfServiceKey, effect: "NoExecute" }] } },
        { type: "merge" },
      ),
  };
}

await t.test("a proof releases what the guard stops, and the taint the rest of that machine", { timeout }, (t) =>
  withNodes(3, 10_000, async (lab) => {
    const { record, holders, taint } = helpers(lab);
    await record("n1", { pods: [held("fenced"), held("local", false)] });
    await record("n1", { id: "earlier", pods: [held("other")] });
    lab.silentNodes.add("n1");
    t.ok((await lab.secondsUntil(() => holders() === "earlier:other of-n1:local")) >= 25, "not before the proof");
    await lab.until(
      () => lab.conditionOf("n1")?.message === "default/local may still run there, so no successor starts",
    );
    await taint("n1");
    await lab.until(() => holders() === "earlier:other");
  }),
);

await t.test(
  "a deleted Node releases nothing, unless it had the taint or was lost before a rebuild",
  { timeout },
  (t) =>
    withNodes(6, undefined, async (lab) => {
      const { record, holders, taint } = helpers(lab);
      const unknown = { mayBeLost: false, hasPastTaint: false };
      await record("n1", { pods: [held("db-0")] });
      await record("n2", { pods: [held("db-1")] });
      await record("n3", { unknown });
      await record("n4", { unknown: { ...unknown, mayBeLost: true } });
      await record("n5", { unknown: { ...unknown, hasPastTaint: true } });
      await record("n6", { pods: [held("db-2")] });
      for (const name of ["n2", "n5", "n6"]) await taint(name);
      await lab.time.sleep(5_000);
      t.equal(holders().split(" ").length, 6, "the taint says nothing of a node that is ready");
      for (const name of ["n1", "n2", "n3", "n4", "n5"]) await lab.client.delete(nodes, { name });
      await lab.time.sleep(5_000);
      t.equal(holders(), "of-n1:db-0 of-n3: of-n5: of-n6:db-2");
    }),
);

await t.test("no pod is made and deleted in a loop for a lost node", { timeout }, (t) =>
  withNodes(3, 10_000, async ({ client, informers, time, silentNodes, deploy, podsOf, conditionOf }) => {
    const brief = { tolerations: [{ ...unreachable, tolerationSeconds: 5 }] };
    await deploy("replicaSets", "named");
    await deploy("replicaSets", "brief", brief);
    await deploy("replicaSets", "selected", { nodeSelector: { "kubernetes.io/hostname": "n1" } });
    for (const [name, nodeName] of Object.entries({ named: "n1", brief: "n1", selected: null }))
      await client.patch(
        replicaSets,
        { namespace, name },
        { spec: { template: { spec: { nodeName } } } },
        { type: "merge" },
      );
    const uids = () =>
      informers
        .get<Pod>(pods)
        .lister.list()
        .map(({ metadata }) => metadata?.uid);
    const before = uids();
    silentNodes.add("n1");
    await time.sleep(45_000);
    t.strictSame(uids(), before);
    t.equal(podsOf("named")[0]?.metadata?.deletionTimestamp, undefined);
    t.match(
      conditionOf("n1")?.message,
      /^default.brief-\w+, default.named-\w+, default.selected-\w+ can run only on this machine$/,
    );
  }),
);
