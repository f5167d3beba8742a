// A client that knows one address and opens a new connection for each request, as kubectl does. It is a process of its
// own, so that it can run in a network namespace.
import { readFileSync } from "node:fs";
import { requestJson } from "@triarch/supervisor";
import { startProgram } from "../support/command.ts";
import { until } from "../support/until.ts";

const intervalMs = 100;
const timeoutMs = 8_000;

export interface Attempt {
  readonly startedAtMs: number;
  readonly endedAtMs: number;
  readonly error?: string;
}

/** Requests /readyz, which succeeds only on a server with a quorum, until it is stopped. */
export function startConnector(url: string, caFile: string, enter: readonly string[]) {
  const child = startProgram("env", [...enter, process.execPath, import.meta.filename, url, caFile]);
  const attempts = (): Attempt[] =>
    (child.output().match(/^\{.*\}(?=\n)/gm) ?? []).map((line) => JSON.parse(line) as Attempt);
  return {
    attempts,
    /** @returns when the first request that began after `sinceMs` had succeeded */
    servedAfter: (sinceMs: number): Promise<number> =>
      until(`a response from ${url}`, 60_000, async () => {
        const served = attempts().find(({ startedAtMs, error }) => startedAtMs > sinceMs && error === undefined);
        if (served === undefined) throw new Error(child.output().slice(-300));
        return served.endedAtMs;
      }),
    /** Waits for the requests in flight. */
    stop: async (): Promise<Attempt[]> => {
      child.signal("SIGTERM");
      await child.ended(30_000);
      return attempts();
    },
  };
}

if (import.meta.main) {
  const [url = "", caFile = ""] = process.argv.slice(2);
  const ca = readFileSync(caFile, "utf8");
  const attempt = async (): Promise<void> => {
    const startedAtMs = Date.now();
    const error = await requestJson(`${url}/readyz`, { ca, timeoutMs }).then(() => undefined, String);
    console.log(JSON.stringify({ startedAtMs, endedAtMs: Date.now(), error }));
  };
  const timer = setInterval(() => void attempt(), intervalMs);
  process.once("SIGTERM", () => clearInterval(timer));
}
