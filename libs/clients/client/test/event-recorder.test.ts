import t from "tap";
import type { Event, ObjectMeta } from "@triarch/apimachinery";
import { seededRng } from "@triarch/base";
import { FakeClock } from "@triarch/test-support";
import { createEventRecorder } from "../src/event-recorder.ts";
import { ApiError, type KubeClient } from "../src/types.ts";

t.test("a repeated Event raises the count of the first, until that has expired", async (t) => {
  const stored = new Map<string, Event>();
  const keyOf = ({ namespace, name }: ObjectMeta) => `${namespace}/${name}`;
  const client = {
    create: async (_ref: unknown, event: Event) => {
      stored.set(keyOf(event.metadata), event);
      return event;
    },
    patch: async (_ref: unknown, target: ObjectMeta, patch: Partial<Event>) => {
      const event = stored.get(keyOf(target));
      if (event === undefined) throw new ApiError(404, { reason: "NotFound" });
      return Object.assign(event, patch);
    },
  } as unknown as KubeClient;
  const recorder = createEventRecorder({ client, component: "kubelet", clock: new FakeClock(), rng: seededRng(1) });
  const record = async (...reasons: string[]) => {
    for (const reason of reasons) recorder.event({ namespace: "shop", name: "web" }, "Warning", reason, "it failed");
    await recorder.flush();
    return [...stored.values()].map(({ reason, count }) => `${reason} ${count}`);
  };

  t.same(await record("BackOff", "Failed", "BackOff", "BackOff"), ["BackOff 3", "Failed 1"]);
  stored.clear();
  t.same(await record("BackOff", "BackOff"), ["BackOff 2"]);
  t.equal(recorder.dropped, 0);
});
