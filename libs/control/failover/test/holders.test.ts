import t from "tap";
import { localPath, type Node } from "@triarch/apimachinery";
import { holderAnnotation, outOfServiceKey, recordsAfterRestore, type HolderRecord } from "../src/index.ts";

function node(name: string, { id = name, isOff = false } = {}): Node {
  const annotations = { [localPath.rootAnnotation]: "/", ...(id !== "" && { [holderAnnotation]: id }) };
  return {
    metadata: { name, annotations },
    spec: { taints: isOff ? [{ key: outOfServiceKey, effect: "NoExecute" }] : [] },
  };
}

function holding(name: string, id = name): HolderRecord {
  return { id, node: name, pods: [{ uid: "1", namespace: "n", name: "db-0", claims: [], isFenced: true }] };
}

function summary(records: readonly HolderRecord[]): string[] {
  return records.map(({ id, pods, unknown }) =>
    [
      id,
      pods.length > 0 && "holds",
      unknown && "unknown",
      unknown?.mayBeLost && "lost",
      unknown?.hasPastTaint && "taint",
    ]
      .filter(Boolean)
      .join(" "),
  );
}

t.test("a restore awaits the machines of the present, and keeps what the removed ones hold", async (t) => {
  const past = {
    nodes: [
      node("stays"),
      node("released"),
      node("returned", { isOff: true }),
      node("off"),
      node("replaced", { id: "old" }),
    ],
    records: [holding("stays"), holding("released"), holding("gone-before")],
  };
  const present = {
    nodes: [
      node("stays"),
      node("joined"),
      node("returned"),
      node("off", { isOff: true }),
      node("replaced", { id: "new" }),
    ],
    records: [holding("joined"), holding("replaced", "old")],
  };
  t.strictSame(summary(recordsAfterRestore({ past, present, hasLostMachines: false })), [
    "old holds",
    "stays unknown",
    "joined unknown",
    "returned unknown taint",
    "new unknown",
  ]);
});

t.test("without a later state, it awaits every machine of the past that runs this project's kubelet", async (t) => {
  const nodes = [node("off", { isOff: true }), node("of-0.6", { id: "" }), { metadata: { name: "foreign" } }];
  const past = { nodes, records: [holding("removed")] };
  const rebuilt = recordsAfterRestore({ past, present: undefined, hasLostMachines: true });
  t.strictSame(summary(rebuilt), ["removed holds", "off unknown lost taint", "of-of-0.6 unknown lost"]);
  const repeated = recordsAfterRestore({ past, present: { nodes, records: rebuilt }, hasLostMachines: false });
  t.match(summary(repeated), ["removed holds", "of-of-0.6 unknown lost"], "a repeated rebuild is still one");
});
