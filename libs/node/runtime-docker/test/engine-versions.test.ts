// What differs between engines and hosts: API versions and cgroup layouts.
import { mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import t from "tap";
import { cgroupReader } from "../src/cgroup-usage.ts";
import { negotiateApiMinor } from "../src/engine.ts";

t.test("the API version is negotiated", (t) => {
  t.equal(negotiateApiMinor({ ApiVersion: "1.41", MinAPIVersion: "1.12" }), 41);
  t.equal(negotiateApiMinor({ ApiVersion: "1.52", MinAPIVersion: "1.44" }), 44);
  t.equal(negotiateApiMinor({ ApiVersion: "1.60", MinAPIVersion: "1.50" }), 50);
  t.throws(() => negotiateApiMinor({ ApiVersion: "1.40" }), /install Docker 20.10/);
  t.end();
});

t.test("usage is read from cgroup v1 and v2", (t) => {
  const root = t.testdir();
  const files = {
    "cpuacct/docker/id/cpuacct.usage": "5000\n",
    "memory/docker/id/memory.usage_in_bytes": "900\n",
    "memory/docker/id/memory.stat": "inactive_file 1\ntotal_inactive_file 200\n",
    "system.slice/docker-id.scope/cpu.stat": "usage_usec 7\nuser_usec 3\n",
    "system.slice/docker-id.scope/memory.current": "800\n",
    "system.slice/docker-id.scope/memory.stat": "active_file 1\ninactive_file 300\n",
  };
  for (const [path, content] of Object.entries(files)) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), content);
  }
  const v1 = "4:memory:/docker/id\n2:cpu,cpuacct:/docker/id\n0::/docker/id\n";
  t.same(cgroupReader(v1, root)(), { cpuNanos: 5000, workingSetBytes: 700 });
  t.same(cgroupReader("0::/system.slice/docker-id.scope\n", root)(), { cpuNanos: 7000, workingSetBytes: 500 });
  t.end();
});
