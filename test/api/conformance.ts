// Quick regressions modelled on Kubernetes' conformance tests; `npm run conformance` runs the real ones. Each case gets
// its own namespace on one `triarch api`.
import t, { type Test } from "tap";
import { ApiClient } from "./api-client.ts";
import { startApiProcess } from "../support/api-process.ts";

export type Steps = (t: Test, api: ApiClient, namespace: string) => Promise<void>;
type AddCase = (name: string, steps: Steps, options?: { readonly skip: string | false }) => void;

const fileTimeoutMs = 300_000;

interface Surroundings {
  /** Starts any other components that the cases need, and returns a function that stops them. */
  readonly start?: (api: ApiClient) => Promise<() => Promise<void>>;
  /** Further arguments of `triarch api`. */
  readonly serverArguments?: readonly string[];
  /** How many cases run at once. For those that mostly wait, and share no object. */
  readonly jobs?: number;
}

/** Starts the server of a test file. Its watches are closed when the file ends. */
export async function conformance({ start, serverArguments = [], jobs = 1 }: Surroundings = {}): Promise<AddCase> {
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
  return (name, steps, options) =>
    void t.test(name, { ...options }, async (t) => steps(t, api, await api.makeNamespace()));
}
