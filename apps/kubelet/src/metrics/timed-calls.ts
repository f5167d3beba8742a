import type { Clock } from "@triarch/base";

export interface TimedCall {
  readonly operation: string;
  readonly seconds: number;
  readonly failed: boolean;
}

type AsyncMethod<T> = {
  [Key in keyof T]-?: T[Key] extends (...args: never[]) => Promise<unknown> ? Key : never;
}[keyof T];

/** A view of `target` that reports each call of the methods in `operations`, under the name given there. */
export function timedCalls<T extends object>(
  target: T,
  operations: Readonly<Partial<Record<AsyncMethod<T>, string>>>,
  clock: Clock,
  report: (call: TimedCall) => void,
): T {
  const names = new Map<PropertyKey, unknown>(Object.entries(operations));
  return new Proxy(target, {
    get(_, key): unknown {
      const member: unknown = Reflect.get(target, key);
      if (typeof member !== "function") return member;
      // Private fields exist on the target, not on its proxy.
      const call = (...args: unknown[]): unknown => Reflect.apply(member, target, args);
      const operation = names.get(key);
      if (typeof operation !== "string") return call;
      return async (...args: unknown[]) => {
        const startedMs = clock.monotonicMs();
        let failed = true;
        try {
          const result = await call(...args);
          failed = false;
          return result;
        } finally {
          report({ operation, seconds: (clock.monotonicMs() - startedMs) / 1000, failed });
        }
      };
    },
  });
}
