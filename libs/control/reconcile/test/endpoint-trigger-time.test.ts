import t from "tap";
import { type EndpointSlice, lastChangeTriggerTime, type Pod, timeText } from "@triarch/apimachinery";
import { withTriggerTime } from "@triarch/reconcile";

const readySinceMs: Readonly<Record<string, number>> = { old: 1_000, first: 20_000, second: 30_000 };
const service = { metadata: { creationTimestamp: timeText(10_000) } };

function podNamed(name: string): Pod {
  const lastTransitionTime = timeText(readySinceMs[name] ?? 0);
  return { status: { conditions: [{ type: "Ready", status: "True", lastTransitionTime }] } };
}

function sliceOf(...names: readonly string[]): EndpointSlice {
  return {
    metadata: { annotations: { [lastChangeTriggerTime]: timeText(0) } },
    addressType: "IPv4",
    endpoints: names.map((name) => ({ addresses: [], conditions: { serving: true }, targetRef: { name, uid: name } })),
  };
}

t.test("the trigger time is that of the earliest change in a write", async (t) => {
  const trigger = (slice: EndpointSlice, ...present: EndpointSlice[]): string | undefined =>
    withTriggerTime(slice, service, present, podNamed).metadata?.annotations?.[lastChangeTriggerTime];
  t.equal(trigger(sliceOf("old")), timeText(10_000), "not before the Service exists");
  t.equal(trigger(sliceOf("old", "second", "first"), sliceOf("old")), timeText(20_000));
  t.equal(trigger(sliceOf("old"), sliceOf("old", "first")), undefined, "a removal has no known time");
});
