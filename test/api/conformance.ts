// Quick regressions modelled on Kubernetes' conformance tests; `npm run conformance` runs the real ones. Each case gets
// its own namespace on one `triarch api`.
import t, { type Test } from "tap";
import { ApiClient } from "./api-client.ts";
import { startApiProcess } from "../support/api-process.ts";

export interface TestCase {
  readonly name: string;
  /** Asserts every step of the upstream test, except those named in `missing`. */
  readonly steps: (t: Test, api: ApiClient, namespace: string) => Promise<void>;
  readonly missing?: string;
}

const fileTimeoutMs = 300_000;

interface Surroundings {
  /** Starts any other components that the cases need, and returns a function that stops them. */
  readonly start?: (api: ApiClient) => Promise<() => Promise<void>>;
  /** Further arguments of `triarch api`. */
  readonly serverArguments?: readonly string[];
  /** How many cases run at once. For those that mostly wait, and share no object. */
  readonly jobs?: number;
}

/** @param areas the cases, grouped by upstream's test area */
export async function conformance(
  areas: Readonly<Record<string, readonly TestCase[]>>,
  { start, serverArguments = [], jobs = 1 }: Surroundings = {},
): Promise<void> {
  t.setTimeout(fileTimeoutMs);
  const server = await startApiProcess(...serverArguments);
  const api = await ApiClient.connect(server);
  const stops: (() => Promise<void>)[] = [];
  t.teardown(async () => {
    for (const stop of stops) await stop();
    await api.close();
    await server.close();
  });
  if (start !== undefined) stops.push(await start(api));
  t.jobs = jobs;
  const running: Promise<unknown>[] = [];
  for (const [area, cases] of Object.entries(areas)) {
    for (const { name, steps } of cases) {
      const test = t.test(`${area} ${name}`, async (t) => {
        const namespace = await api.makeNamespace();
        await steps(t, api, namespace);
      });
      running.push(test);
    }
  }
  await Promise.all(running);
}
