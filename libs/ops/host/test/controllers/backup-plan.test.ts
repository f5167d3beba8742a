import t from "tap";
import { policyOfSpec, specOfPolicy, type BackupRecords } from "@triarch/backups";
import { isUnseenMirror, withMirroredBackup, type ClusterObject, type BackupStatus } from "@triarch/cluster-api";
import { planBackup, type BackupView } from "../../src/controllers/backups/backup-plan.ts";

const policy = policyOfSpec({ every: "1h", recipients: ["age1x"] }, "/d");
const spec = specOfPolicy(policy);
const none = { proposal: undefined, last: undefined, destinations: [], gap: undefined, drill: undefined };
const records: BackupRecords = { ...none, policyRevision: 7, policy };
const status: BackupStatus = { phase: "Accepted", message: "", storeId: "s", observedSpec: spec, policyRevision: 7 };
const plan = (view: Partial<BackupView>) =>
  planBackup({ spec, status, records, storeId: "s", defaultDirectory: "/d", newId: "p", ...view });

t.test("an edit becomes a proposal, and its outcome the status", async (t) => {
  t.match(plan({}), { status: { phase: "Accepted" } });
  const edited = { ...spec, keep: 5 };
  t.match(plan({ spec: edited }), {
    status: { phase: "Checking" },
    proposal: { basedOn: 7, policy: { keepCount: 5 } },
  });
  const checking = { ...status, phase: "Checking", observedSpec: edited, proposalId: "p" } as const;
  const proposal = { id: "p", policy, basedOn: 7, outcome: "rejected", reason: "on s2: no" } as const;
  t.match(plan({ spec: edited, status: checking, records: { ...records, proposal } }), {
    status: { phase: "Rejected", message: "on s2: no" },
  });
  t.match(plan({ spec: { ...spec, every: "1s" } }), { status: { phase: "Rejected", message: /at least 10 s/ } });
  t.match(plan({ spec: { every: "1h" } }), { status: { phase: "Rejected", message: /turn encryption off/ } });
  t.match(plan({ spec: { every: "1h", recipients: [] } }), { status: { phase: "Checking" } });
});

t.test("a command's request is proposed once, even for an unchanged policy, and never after a restore", async (t) => {
  const request = { id: "r", storeId: "s", basedOn: 6, namesDirectory: true, isPlain: false };
  t.match(plan({ request }), {
    status: { phase: "Checking", proposalId: "r", requestId: "r" },
    proposal: { id: "r", basedOn: 6, namesDirectory: true, policy },
  });
  const proposed = plan({ request, records: { ...records, proposal: { id: "r", policy, basedOn: 6 } } });
  t.match(proposed, { status: { phase: "Checking", requestId: "r" } });
  t.notOk("proposal" in proposed, "the previous leader has stored it");
  t.match(plan({ request, status: { ...status, requestId: "r" } }), { status: { phase: "Accepted" } });
  t.same(plan({ request, spec: { ...spec, keep: 1 }, storeId: "restored" }), { kind: "mirror", spec });
  t.match(plan({ request, spec: { every: "1h" } }), { status: { message: /turn encryption off/ } });
  t.match(plan({ request: { ...request, isPlain: true }, spec: { every: "1h" } }), { status: { phase: "Checking" } });
  t.match(plan({ request, spec: { ...spec, keep: 0 } }), { status: { phase: "Rejected", requestId: "r" } });
});

t.test("every other difference changes the spec, never the policy", async (t) => {
  t.same(plan({ spec: undefined }), { kind: "mirror", spec });
  const changed = { ...records, policyRevision: 9, policy: { ...policy, keepCount: 9 } };
  t.same(plan({ records: changed }), { kind: "mirror", spec: { ...spec, keep: 9 } });
  const copy = { ...none, policyRevision: 0, policy: undefined };
  t.same(plan({ spec: { ...spec, keep: 5 }, records: copy, storeId: "copy" }), { kind: "mirror", spec: undefined });
});

t.test("of two commands in a row, the first does not come back through the spec", async (t) => {
  const before = { metadata: { generation: 3 }, spec: { backup: spec } } as ClusterObject;
  const mirrored = withMirroredBackup(before, { ...spec, keep: 1 });
  const second = { ...records, policyRevision: 9, policy: { ...policy, keepCount: 100 } };
  const planAt = (generation: number, observedGeneration: number, keep: number) => {
    const object = {
      metadata: { ...mirrored.metadata, generation },
      spec: { backup: { ...spec, keep } },
      status: { backup: { ...status, observedGeneration } },
    } as ClusterObject;
    return plan({ spec: object.spec?.backup, isMirror: isUnseenMirror(object), records: second });
  };
  t.same(planAt(4, 3, 1), { kind: "mirror", spec: { ...spec, keep: 100 } });
  t.match(planAt(5, 3, 1), { kind: "mirror" }, "also after a change of another field");
  t.match(planAt(5, 3, 2), { proposal: { policy: { keepCount: 2 } } }, "an edit counts");
  t.match(planAt(6, 5, 1), { proposal: { policy: { keepCount: 1 } } }, "so does an edit back to the mirrored value");
});
