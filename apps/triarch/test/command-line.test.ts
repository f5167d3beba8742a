import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createServer, type AddressInfo } from "node:net";
import t, { type Test } from "tap";
import {
  clusterPaths,
  hostPorts,
  newClusterSpec,
  readClusterSpec,
  requireFreePorts,
  writeClusterSpec,
} from "@triarch/host-files";
import { systemPlatform as platform } from "@triarch/platform";
import { OperationError, renderTable } from "@triarch/reporting";
import { setUpPlan, tearDownPlan } from "@triarch/host";
import { isRunning, processStartTime, SupervisedProcess } from "@triarch/supervisor";
import { forwardingLogger } from "@triarch/telemetry";
import { parseShape } from "../src/cli/options.ts";

function folder(t: Test): string {
  const made = mkdtempSync(join(tmpdir(), "triarch-cli-"));
  t.teardown(() => rmSync(made, { recursive: true, force: true }));
  return made;
}

t.test("table alignment ignores colour codes, and leaves no trailing spaces", async (t) => {
  const red = `${String.fromCharCode(27)}[31mdown${String.fromCharCode(27)}[39m`;
  t.equal(
    renderTable(
      ["NAME", "STATE"],
      [
        ["a", { text: "down", colour: () => red }],
        ["longer", "x"],
      ],
    ),
    `NAME     STATE\na        ${red}\nlonger   x`,
  );
});

t.test("a cluster's shape is kept; foreign and unreadable directories are rejected and left unchanged", async (t) => {
  const dir = folder(t);
  const paths = clusterPaths(join(dir, "new"));
  t.equal(await readClusterSpec(paths, { platform }), undefined);
  const spec = newClusterSpec({ masters: 3, workers: 2, runtime: "docker", basePort: 7000 }, { platform });
  await writeClusterSpec(paths, spec, { platform });
  t.same(await readClusterSpec(paths, { platform }), spec);
  t.equal(new Set(hostPorts(spec)).size, hostPorts(spec).length, "no port is used twice");
  writeFileSync(join(dir, "letter.txt"), "private");
  await t.rejects(readClusterSpec(clusterPaths(dir), { platform }), /is not a triarch data directory/);
  writeFileSync(paths.spec, "{broken");
  await t.rejects(readClusterSpec(paths, { platform }), /cannot use .*cluster\.json/);
  t.equal(readFileSync(join(dir, "letter.txt"), "utf8"), "private");
});

t.test("invalid numbers of servers are rejected with the reason", async (t) => {
  t.equal(parseShape("3", "masters"), 3);
  for (const text of ["0", "2", "9", "x", "1.5"]) t.throws(() => parseShape(text, "masters"), OperationError);
  t.throws(() => parseShape("4", "masters"), /even number/);
});

t.test("a busy port is named", async (t) => {
  const server = createServer();
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  t.teardown(() => server.close());
  const { port } = server.address() as AddressInfo;
  await t.rejects(requireFreePorts([port], { platform }), new RegExp(`port ${port} on 127.0.0.1 is in use`));
});

t.test("the teardown plan undoes the network plan, and every name carries the cluster id", async (t) => {
  const spec = newClusterSpec({ masters: 3, workers: 2, runtime: "docker", basePort: 7000 }, { platform });
  const up = setUpPlan(spec).map((words) => words.join(" "));
  const down = tearDownPlan(spec).map((words) => words.join(" "));
  for (const made of up.filter((line) => / netns add | link add /.test(line))) {
    const name = /(?:netns|link) add (\S+)/.exec(made)?.[1] ?? "";
    t.match(name, spec.clusterId);
    t.ok(
      down.some((line) => line.endsWith(`del ${name}`)),
      `${name} is removed`,
    );
  }
  const rules = up.filter((line) => line.startsWith("iptables -w -I"));
  t.not(rules.length, 0);
  for (const rule of rules) t.ok(down.includes(rule.replace(" -I ", " -D ")), `${rule} is removed`);
});

t.test("a process that dies is started again, a held one is not, a stopped one is gone", async (t) => {
  const dir = folder(t);
  const paths = { ...clusterPaths(dir), log: (name: string) => join(dir, `${name}.log`) };
  const said: string[] = [];
  let changed = Promise.withResolvers<void>();
  const one = new SupervisedProcess(
    { name: "sleeper", group: "node", command: ["sleep", "60"] },
    paths,
    {
      logger: forwardingLogger(({ level, message }) => {
        if (level !== "trace" && level !== "debug") said.push(message);
      }),
      changed: () => changed.resolve(),
    },
    { platform },
  );
  t.teardown(() => one.stop());
  const until = async (holds: () => boolean): Promise<void> => {
    while (!holds()) {
      changed = Promise.withResolvers();
      await changed.promise;
    }
  };
  one.start();
  const first = one.status.pid ?? 0;
  process.kill(first, "SIGKILL");
  await until(() => one.status.state === "running" && one.status.pid !== first);
  t.equal(one.status.restarts, 1);
  t.match(said, [/sleeper exited \(signal SIGKILL\); restarting in 0\.2 s/]);
  one.hold();
  const second = one.status.pid ?? 0;
  t.ok(isRunning({ name: "s", pid: second, startTime: processStartTime(second, { platform }) ?? "" }, { platform }));
  process.kill(second, "SIGKILL");
  await until(() => one.status.state === "held");
  one.start();
  const third = one.status.pid ?? 0;
  await one.stop();
  t.equal(one.status.state, "stopped");
  t.equal(isRunning({ name: "s", pid: third, startTime: "1" }, { platform }), false);
});
