// The statuses that the API server writes for its own configuration objects.
import t from "tap";
import {
  acceptNames,
  certificateApproval,
  danglingCondition,
  findKind,
  hasCondition,
  mayAffectNames,
  setCondition,
  unreachableCondition,
} from "@triarch/api";
import { type JsonObject, listAt, type MutableObject } from "@triarch/apimachinery";
import { create } from "./strategy-server.ts";

const nowMs = Date.UTC(2026, 0, 2, 3, 4, 5);
const now = "2026-01-02T03:04:05Z";
const definition = (name: string, names: JsonObject, status: JsonObject = {}): JsonObject => ({
  metadata: { name },
  spec: { group: "g.example.com", names },
  status,
});
const short = (object: JsonObject): readonly string[] =>
  ((object as { status?: { conditions?: readonly Record<string, string>[] } }).status?.conditions ?? []).map(
    (condition) => `${condition["type"]}=${condition["status"]} ${condition["reason"]}: ${condition["message"]}`,
  );

t.test("a CRD is granted the names that are free in its group", async (t) => {
  const names = { plural: "as", singular: "a", kind: "A", listKind: "AList", shortNames: ["x"], categories: ["all"] };
  const first = acceptNames(definition("as", names), [], nowMs);
  t.match(first, { status: { acceptedNames: names, conditions: [{ lastTransitionTime: now }] } });
  t.strictSame(short(first), [
    "NamesAccepted=True NoConflicts: no conflicts found",
    "Established=True InitialNamesAccepted: the initial names have been accepted",
  ]);
  t.strictSame(
    acceptNames(first, [first], nowMs + 9_000),
    first,
    "it does not stand in its own way; nothing changes later",
  );

  const second = definition("bs", {
    plural: "bs",
    singular: "x",
    kind: "A",
    listKind: "BList",
    shortNames: ["as", "c"],
  });
  const rejected = acceptNames(second, [first], nowMs);
  t.match(rejected, { status: { acceptedNames: { plural: "bs", listKind: "BList" } } });
  const accepted = Object.keys((rejected as { status: { acceptedNames: object } }).status.acceptedNames);
  t.strictSame(accepted.sort(), ["listKind", "plural"], "plural, singular and short names share one space");
  t.strictSame(short(rejected), [
    'NamesAccepted=False SingularConflict: "x" is already in use',
    "Established=False NotAccepted: not all names are accepted",
  ]);
  t.match(short(acceptNames(rejected, [rejected], nowMs))[1], "Established=True", "until the other one goes");

  const far = { ...first, spec: { group: "h.example.com", names } };
  t.match(short(acceptNames(second, [far], nowMs))[0], "NamesAccepted=True", "other groups have other names");
});

t.test("an established CRD stays established and keeps its names", async (t) => {
  const other = acceptNames(definition("bs", { plural: "bs", kind: "B" }), [], nowMs);
  const mine = acceptNames(definition("as", { plural: "as", kind: "A" }), [], nowMs);
  const renamed = acceptNames(
    { ...mine, spec: { group: "g.example.com", names: { plural: "as", kind: "B" } } },
    [other],
    nowMs,
  );
  t.match(renamed, { status: { acceptedNames: { plural: "as", kind: "A" } } });
  t.strictSame(
    short(renamed).map((text) => text.split(" ")[0]),
    ["NamesAccepted=False", "Established=True"],
  );
});

t.test("a condition's time changes only with its status", async (t) => {
  const object: MutableObject = {};
  const condition = { type: "A", status: "True", reason: "r", message: "m" } as const;
  setCondition(object, condition, nowMs);
  t.ok(hasCondition(object, condition));
  setCondition(object, { ...condition, reason: "s" }, nowMs + 60_000);
  t.notOk(hasCondition(object, condition));
  t.match(object, { status: { conditions: [{ reason: "s", lastTransitionTime: now }] } });
  setCondition(object, { ...condition, status: "False" }, nowMs + 60_000);
  t.match(object, { status: { conditions: [{ status: "False", lastTransitionTime: "2026-01-02T03:05:05Z" }] } });
});

t.test("flow schemas dangle without their priority level", async (t) => {
  const schema = { spec: { priorityLevelConfiguration: { name: "p" } } };
  t.match(danglingCondition(schema, false), { type: "Dangling", status: "True", reason: "NotFound", message: /"p"/ });
  t.match(danglingCondition(schema, true), { status: "False", reason: "Found" });
});

t.test("an aggregated API's availability follows its Service", async (t) => {
  const api = { spec: { service: { namespace: "n", name: "s", port: 443 } } };
  const service = { spec: { type: "ClusterIP", ports: [{ port: 443, name: "https" }] } };
  const reason = (service?: JsonObject, ...slices: JsonObject[]): string | undefined =>
    unreachableCondition(api, { service, slices })?.reason;
  const ports = [{ name: "https", port: 8443 }];
  t.equal(reason(), "ServiceNotFound");
  t.equal(reason({ spec: { type: "ClusterIP", ports: [{ port: 80 }] } }), "ServicePortError");
  t.equal(reason(service), "EndpointsNotFound");
  t.equal(reason(service, { ports }), "MissingEndpoints");
  t.equal(reason(service, { ports, endpoints: [{ conditions: { ready: false } }] }), "MissingEndpoints");
  t.equal(reason(service, { ports: [{ name: "http", port: 80 }], endpoints: [{}] }), "MissingEndpoints");
  t.equal(reason(service, { ports, endpoints: [{}] }), undefined, "ready unless it says no");
  t.equal(reason({ spec: { type: "ExternalName" } }), undefined);
});

t.test("an approval changes only the approval conditions", async (t) => {
  const old: JsonObject = {
    metadata: { name: "c" },
    spec: { signerName: "example.com/s" },
    status: { conditions: [{ type: "Failed", status: "True", lastUpdateTime: now, lastTransitionTime: now }] },
  };
  const next: MutableObject = {
    metadata: { name: "c" },
    spec: { signerName: "example.com/t" },
    status: {
      certificate: "eA==",
      conditions: [
        { type: "Failed", status: "True", lastUpdateTime: now, lastTransitionTime: now },
        { type: "Approved", status: "True", reason: "r" },
      ],
    },
  };
  certificateApproval.prepare(next, old, { nowMs });
  t.match(next, { spec: { signerName: "example.com/s" } });
  t.notOk("certificate" in (next["status"] as object));
  const conditions = listAt(next["status"] as JsonObject, "conditions") as readonly JsonObject[];
  t.strictSame(
    conditions.map((condition) => [condition["type"], condition["lastUpdateTime"]]),
    [
      ["Failed", now],
      ["Approved", now],
    ],
  );
  t.strictSame(certificateApproval.validate(next, old), []);
  const both: MutableObject = {
    ...old,
    status: {
      conditions: [
        { type: "Approved", status: "True" },
        { type: "Denied", status: "True" },
      ],
    },
  };
  certificateApproval.prepare(both, { ...old, status: {} }, { nowMs });
  t.match(certificateApproval.validate(both, { ...old, status: {} }), [{ field: "status.conditions" }]);
  const undone: MutableObject = { ...old, status: {} };
  certificateApproval.prepare(undone, next, { nowMs });
  const [noApproval, noFailure] = certificateApproval.validate(undone, next);
  t.match(noFailure?.detail, 'may not remove a condition of type "Failed"');
  t.match(noApproval?.detail, 'may not remove a condition of type "Approved"');
});

t.test("an APIService without a service is available from the start", async (t) => {
  const resource = findKind("apiregistration.k8s.io/v1", "APIService");
  if (resource === undefined) throw new Error("APIServices are not served");
  const spec = { group: "g.example.com", version: "v1", groupPriorityMinimum: 1, versionPriority: 1 };
  const statusOf = (more: JsonObject): unknown => {
    const outcome = create(resource, "", { metadata: { name: "v1.g.example.com" }, spec: { ...spec, ...more } });
    return "object" in outcome ? outcome.object["status"] : outcome.text;
  };
  const condition = {
    type: "Available",
    status: "True",
    lastTransitionTime: now,
    reason: "Local",
    message: "Local APIServices are always available",
  };
  t.strictSame(statusOf({}), { conditions: [condition] });
  t.strictSame(statusOf({ service: { namespace: "n", name: "s" } }), {});
});

t.test("a CRD is looked at again only for another that has, or may free, one of its names", async (t) => {
  const alone = (name: string, kind: string) => acceptNames(definition(name, { plural: name, kind }), [], nowMs);
  const [first, unrelated, rival] = [alone("as", "A"), alone("bs", "B"), alone("cs", "A")];
  t.notOk(mayAffectNames(first, unrelated));
  t.notOk(mayAffectNames(first, first));
  t.ok(mayAffectNames(first, rival), "two servers have granted one name at once");
  const waiting = acceptNames(definition("ds", { plural: "ds", kind: "A" }), [first], nowMs);
  t.ok(mayAffectNames(waiting, alone("as", "Renamed")));
});
