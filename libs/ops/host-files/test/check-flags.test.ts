// The components' own programs check their extra flags.
import t from "tap";
import { systemPlatform as platform } from "@triarch/platform";
import { requireValidFlags } from "../src/index.ts";

t.setTimeout(120_000);

t.test("each component rejects a bad name, value or combination", async (t) => {
  for (const [name, flag, message] of [
    ["kubelet-arg", "help", /^kubelet-arg: unknown option '--help'/],
    ["controller-manager-arg", "node-eviction-rate=fast", /node-eviction-rate.*non-negative number/],
    ["scheduler-arg", "leader-elect-lease-duration=1s", /renew deadline/],
  ] as const) {
    const settings = { [name]: [flag] };
    await t.rejects(requireValidFlags(settings, { platform }), { message, failure: { code: "usage" } });
    await t.resolves(requireValidFlags(settings, { previous: settings, platform }), "a stored list blocks nothing");
  }
});

t.test("only a machine that runs the component reads its files", async (t) => {
  const settings = { "kubelet-arg": [`config=${t.testdir()}/absent.yaml`] };
  await t.resolves(requireValidFlags(settings, { machine: { hasWorker: false }, platform }));
  await t.rejects(
    requireValidFlags(settings, { machine: { hasWorker: true }, platform }),
    /absent.yaml: cannot be read/,
  );
});
