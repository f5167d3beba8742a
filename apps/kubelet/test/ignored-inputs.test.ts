// The kubelet says what it leaves out.
import { join } from "node:path";
import t from "tap";
import { systemPlatform } from "@triarch/platform";
import { forwardingLogger, type LogEntry } from "@triarch/telemetry";
import { FakeClock } from "@triarch/test-support";
import { ignoredBandwidth } from "../src/pods/ignored-annotations.ts";
import { StaticPods, type StaticPodsOptions } from "../src/static/static-pods.ts";
import { resolvConf } from "../src/volumes/network-files.ts";

t.test("nameservers beyond the resolver's limit", async (t) => {
  const warningsFor = (...nameservers: string[]): string => {
    const warnings: string[] = [];
    const dns = { address: "10.96.0.10", domain: "cluster.local" };
    resolvConf({ spec: { containers: [], dnsConfig: { nameservers } } }, dns, "", (message) => warnings.push(message));
    return warnings.join();
  };
  t.equal(warningsFor("192.0.2.1", "192.0.2.2", "10.96.0.10"), "");
  t.match(warningsFor("192.0.2.1", "192.0.2.2", "192.0.2.3"), "omits 192.0.2.3: shorten");
});

t.test("bandwidth annotations", async (t) => {
  t.equal(ignoredBandwidth({}), undefined);
  t.match(
    ignoredBandwidth({ metadata: { annotations: { "kubernetes.io/egress-bandwidth": "1M" } } }),
    "ignores kubernetes.io/egress-bandwidth:",
  );
});

t.test("static pods that are not read are logged once", async (t) => {
  const folder = t.testdir({ "web.manifest": "", ".hidden": "" });
  for (const [directory, error] of [
    [folder, "end its name with .yaml"],
    [join(folder, "web.manifest"), "must be a readable directory"],
  ]) {
    const entries: LogEntry[] = [];
    const options: Partial<StaticPodsOptions> = {
      directory,
      timers: new FakeClock(0),
      logger: forwardingLogger((entry) => entries.push(entry)),
    };
    const statics = new StaticPods(systemPlatform, options as StaticPodsOptions);
    await statics.start();
    await statics.start();
    statics.close();
    t.match([entries.length, entries[0]?.fields], [1, { error }]);
  }
});
