// Limits the events about one object, at client-go's rate. Scaling to 3,000 pods would otherwise write 3,000 events.
import type { ObjectReference } from "@triarch/apimachinery";
import { BoundedMap, type Clock } from "@triarch/base";
import type { EventRecorder } from "@triarch/client";

const burst = 25;
const refillMs = 300_000;
const namespaceRefillMs = 10_000;
/** Past this, the least recently used bucket is dropped. */
const bucketsMax = 4_096;

/** Each object and reason has a token bucket; an event that finds it empty is not recorded. */
export function limitEvents(recorder: EventRecorder, clock: Clock): EventRecorder {
  return limit(recorder, clock, refillMs, ({ uid, name }) => uid ?? name);
}

/** The same for each namespace and reason, for events that a tenant can cause with any number of objects. */
export function limitNamespaceEvents(recorder: EventRecorder, clock: Clock): EventRecorder {
  return limit(recorder, clock, namespaceRefillMs, ({ namespace }) => namespace ?? "");
}

function limit(
  recorder: EventRecorder,
  clock: Clock,
  intervalMs: number,
  scopeOf: (about: ObjectReference) => string | undefined,
): EventRecorder {
  /** The time at which each bucket is full again. */
  const buckets = new BoundedMap<string, number>(bucketsMax);
  return {
    get dropped() {
      return recorder.dropped;
    },
    flush: () => recorder.flush(),
    event(about, type, reason, message) {
      const [key, nowMs] = [`${scopeOf(about)}/${reason}`, clock.monotonicMs()];
      const fullAtMs = Math.max(nowMs, buckets.get(key) ?? nowMs) + intervalMs;
      if (fullAtMs - nowMs > burst * intervalMs) return;
      buckets.setNewest(key, fullAtMs);
      recorder.event(about, type, reason, message);
    },
  };
}
