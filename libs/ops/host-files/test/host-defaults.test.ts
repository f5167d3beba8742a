// The limits that only a new host gets.
import t from "tap";
import { systemPlatform } from "@triarch/platform";
import { hostPaths, hostTopology, newHostDefaults, processesOf, type HostSpec } from "../src/index.ts";

const upgraded: HostSpec = {
  formatVersion: 1,
  role: "agent",
  name: "n1",
  address: "192.0.2.1",
  clusterId: "abcdef",
  settings: {},
  servers: [],
};

function pidFlags(spec: HostSpec): readonly string[] {
  const processes = processesOf(hostTopology(spec, hostPaths("/data")), { platform: systemPlatform });
  const command = processes.find(({ name }) => name === "kubelet")?.command ?? [];
  return command.join(" ").match(/--pod-max-pids[ =]\S+/g) ?? [];
}

t.test("a new host limits the process ids of each pod, unless a flag says otherwise", (t) => {
  const fresh = { ...upgraded, defaults: newHostDefaults };
  t.same(pidFlags(upgraded), []);
  t.same(pidFlags(fresh), ["--pod-max-pids 4096"]);
  t.equal(pidFlags({ ...fresh, settings: { "kubelet-arg": ["pod-max-pids=-1"] } }).at(-1), "--pod-max-pids=-1");
  t.end();
});

t.test("a kubelet's configuration file ranks above the host's defaults, and below its extra flags", async (t) => {
  const settings = { "kubelet-arg": ["config=/k.yaml", "system-reserved=cpu=1"] };
  const [kubelet] = processesOf(hostTopology({ ...upgraded, settings }, hostPaths("/data")), {
    platform: systemPlatform,
  });
  const names = kubelet?.command[kubelet.command.indexOf("--default-flags") + 1]?.split(",");
  t.same(
    ["shutdown-grace-period", "system-reserved"].map((name) => names?.includes(name)),
    [true, false],
  );
});
