import t from "tap";
import type { ServiceCIDR } from "@triarch/apimachinery";
import { planServiceCidr, serviceCidrFinalizer } from "@triarch/reconcile";

const deletedAt = "2026-01-01T00:00:00Z";
const at = (seconds: number) => ({ ms: Date.parse(deletedAt) + seconds * 1000, text: deletedAt });
const range = (name: string, cidr: string, metadata = {}): ServiceCIDR => ({
  metadata: { name, ...metadata },
  spec: { cidrs: [cidr] },
});
const deleted = (name: string, cidr: string) =>
  range(name, cidr, { deletionTimestamp: deletedAt, finalizers: [serviceCidrFinalizer, "other"] });

t.test("a new range gets the finalizer, then becomes Ready", async (t) => {
  let current = range("more", "10.97.0.0/24");
  const kinds = [];
  for (let round = 0; round < 3; round++) {
    const plan = planServiceCidr(current, [current], [], at(0));
    kinds.push(plan.kind);
    if ("range" in plan) current = plan.range;
  }
  t.same(kinds, ["update", "updateStatus", "nothing"]);
  t.match(current, { metadata: { finalizers: [serviceCidrFinalizer] }, status: { conditions: [{ status: "True" }] } });
  t.same(planServiceCidr(range("kubernetes", "10.96.0.0/16"), [], [], at(0)), { kind: "nothing" });
});

t.test("a deleted range stays while an address depends on it alone", async (t) => {
  const going = deleted("more", "10.97.0.0/24");
  const plan = (others: ServiceCIDR[], seconds: number) =>
    planServiceCidr(going, [going, ...others], ["10.96.0.1", "10.97.0.9"], at(seconds));
  const terminating = { range: { status: { conditions: [{ status: "False", reason: "Terminating" }] } } };
  t.match(plan([], 60), terminating);
  t.match(plan([deleted("wide", "10.97.0.0/16")], 60), terminating);
  const wide = [range("wide", "10.97.0.0/16")];
  t.same(plan(wide, 4), { kind: "wait", againAfterMs: 6000 });
  t.same(plan(wide, -3600), { kind: "wait", againAfterMs: 10_000 });
  const released = plan(wide, 10);
  t.same("range" in released && released.range.metadata?.finalizers, ["other"]);
});
