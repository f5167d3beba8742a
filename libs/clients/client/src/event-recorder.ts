import type { Clock, Rng } from "@triarch/base";
import type { Event, ObjectReference } from "@triarch/apimachinery";
import { resourceRefs } from "./resource-refs.ts";
import { ApiError, type KubeClient } from "./types.ts";

/** The most Events that wait to be posted. Beyond it, the oldest is dropped and counted. */
const waitingMax = 1_000;
/** The most repeated Events whose counts are cached. */
const rememberedMax = 4_096;

/** What a repetition needs. A whole Event, as the API returns it, is several times as large. */
interface PostedEvent {
  readonly namespace: string;
  readonly name: string;
  readonly count: number;
}

/** Posts core/v1 Events about objects; never blocks and never fails its caller. */
export interface EventRecorder {
  event(about: ObjectReference, type: "Normal" | "Warning", reason: string, message: string): void;
  /** Events that were dropped because the API could not keep up. */
  readonly dropped: number;
  /** Waits until every Event recorded so far has been posted or dropped. */
  flush(): Promise<void>;
}

export function createEventRecorder(options: {
  readonly client: KubeClient;
  /** Names the reporter, for example `default-scheduler` or `kubelet`. */
  readonly component: string;
  readonly host?: string;
  readonly clock: Clock;
  readonly rng: Rng;
}): EventRecorder {
  const { client, clock, rng } = options;
  const waiting: Event[] = [];
  const remembered = new Map<string, PostedEvent>();
  let dropped = 0;
  let running: Promise<void> | undefined;

  async function post(event: Event): Promise<void> {
    const { involvedObject: about } = event;
    const key = [about.uid, about.namespace, about.name, about.fieldPath, event.type, event.reason, event.message].join(
      "|",
    );
    const known = remembered.get(key);
    if (known !== undefined) {
      const { namespace, name } = known;
      const count = known.count + 1;
      const patch = { count, lastTimestamp: event.lastTimestamp };
      try {
        await client.patch(resourceRefs.events, { namespace, name }, patch, { type: "merge" });
        remembered.set(key, { ...known, count });
        return;
      } catch (error) {
        if (!(error instanceof ApiError) || error.code !== 404) throw error; // Expired: create it again.
      }
    }
    const { namespace = "default", name = "" } = (await client.create(resourceRefs.events, event)).metadata;
    remembered.delete(key);
    remembered.set(key, { namespace, name, count: 1 });
    for (const oldest of remembered.keys()) {
      if (remembered.size <= rememberedMax) break;
      remembered.delete(oldest);
    }
  }

  async function drain(): Promise<void> {
    for (let event = waiting.shift(); event !== undefined; event = waiting.shift()) {
      try {
        await post(event);
      } catch {
        dropped += 1; // events are best effort
      }
    }
    running = undefined;
  }

  return {
    get dropped() {
      return dropped;
    },
    event(about, type, reason, message) {
      const time = new Date(clock.nowMs()).toISOString().replace(/\.\d+Z$/, "Z");
      const suffix = Math.floor(rng.next() * 2 ** 48)
        .toString(16)
        .padStart(12, "0");
      waiting.push({
        apiVersion: "v1",
        kind: "Event",
        metadata: { namespace: about.namespace ?? "default", name: `${about.name ?? "unknown"}.${suffix}` },
        involvedObject: about,
        reason,
        message: message.slice(0, 1024),
        type,
        source: { component: options.component, ...(options.host === undefined ? {} : { host: options.host }) },
        reportingComponent: options.component,
        reportingInstance: options.host ?? "",
        firstTimestamp: time,
        lastTimestamp: time,
        count: 1,
      });
      if (waiting.length > waitingMax) {
        waiting.shift();
        dropped += 1;
      }
      running ??= drain();
    },
    async flush() {
      await running;
    },
  };
}
