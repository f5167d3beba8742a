import t from "tap";
import type { Pod } from "@triarch/apimachinery";
import type { KubeClient } from "@triarch/client";
import { systemPlatform } from "@triarch/platform";
import type { Logger } from "@triarch/telemetry";
import { FakeClock, waitFor } from "@triarch/test-support";
import { StatusReporter } from "../src/pods/status-reporter.ts";

const running = { phase: "Running", podIP: "10.0.0.2" } as const;
const podAt = (resourceVersion: string, status = {}): Pod => ({ metadata: { uid: "1", resourceVersion }, status });

for (const [name, afterPatch] of Object.entries({
  "has seen the response": (reporter: StatusReporter) => void reporter.newest(podAt("9", running)),
  "lost the API before that": (_reporter: StatusReporter, clock: FakeClock) => clock.advance(10_000),
})) {
  t.test(`a status that a restore has undone is sent again, if the informer ${name}`, async (t) => {
    const [clock, stop] = [new FakeClock(), new AbortController()];
    t.teardown(() => stop.abort());
    let patches = 0;
    const client = { patch: async () => ((patches += 1), podAt("9", running)) } as unknown as KubeClient;
    const options = { client, logger: {} as Logger, mirrorOf: () => undefined };
    const reporter = new StatusReporter({ ...systemPlatform, clock }, options);
    void reporter.run(stop.signal);
    reporter.report(podAt("5"), running);
    await waitFor(() => reporter.newest(podAt("5")).status?.podIP, { what: "the response" });
    afterPatch(reporter, clock);
    reporter.report(podAt("5"), running);
    t.ok(await waitFor(() => patches === 2 || undefined, { what: "the second patch" }));
  });
}
