import { createContext, use, useEffect, useState, useSyncExternalStore } from "react";
import type { Problem, TopicName, Topics } from "@triarch/console-model";
import type { LinkState, LiveConnection } from "./connection.ts";

/** Neither field: it is loading. Both: the value is stale. */
export interface Live<Value> {
  readonly value?: Value | undefined;
  readonly problem?: Problem | undefined;
  /** When the problem began, which is as old as a stale value can be. */
  readonly problemSinceMs?: number | undefined;
}

export const ConnectionContext = createContext<LiveConnection | undefined>(undefined);

export function useConnection(): LiveConnection {
  const connection = use(ConnectionContext);
  if (connection === undefined) throw new Error("there is no ConnectionContext");
  return connection;
}

export function useLinkState(): LinkState {
  const connection = useConnection();
  return useSyncExternalStore(connection.onStateChange, () => connection.state);
}

/** While new parameters load, the previous value stays, so that a table does not flicker during a search. */
export function useTopic<Name extends TopicName>(
  topic: Name,
  params: Topics[Name]["params"],
): Live<Topics[Name]["value"]> {
  const connection = useConnection();
  const [live, setLive] = useState<Live<Topics[Name]["value"]>>({});
  const key = JSON.stringify(params);
  useEffect(() => {
    let hasValue = false;
    return connection.subscribe(topic, JSON.parse(key) as object, (response) => {
      if (response.type === "value") {
        hasValue = true;
        return setLive({ value: response.value as Topics[Name]["value"] });
      }
      const nowMs = Date.now();
      setLive(({ value, problemSinceMs = nowMs }) => ({
        value: hasValue ? value : undefined,
        problem: response.problem,
        problemSinceMs,
      }));
    });
  }, [connection, topic, key]);
  return live;
}

/** The time, for ages. */
export function useNow(): number {
  const [nowMs, setNowMs] = useState(Date.now);
  useEffect(() => {
    const timer = setInterval(() => setNowMs(Date.now()), 1_000);
    return () => clearInterval(timer);
  }, []);
  return nowMs;
}
