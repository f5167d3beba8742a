// Several administrators change one cluster at the same time.
import t from "tap";
import { needsKubectl } from "../support/requirements.ts";
import { until } from "../support/until.ts";
import { formCluster } from "./servers.ts";
import { patienceMs, TestHost } from "./test-host.ts";

const options = { timeout: 400_000, skip: await needsKubectl() };

t.setTimeout(options.timeout);
t.test("one server", options, async (t) => {
  const server = await TestHost.create({ name: "s1", address: "127.0.144.1" });
  t.teardown(() => server.destroy());
  await formCluster([server], (host) => host.onLoopback);

  await t.test("rotations that are requested together all finish", options, async (t) => {
    const commands = [
      "certs rotate-ca",
      "secrets-encryption rotate",
      "secrets-encryption rotate",
      "certs rotate-service-account-key",
    ];
    const results = await Promise.all(commands.map((command) => server.try(...command.split(" "))));
    for (const [i, { exitCode, stderr }] of results.entries()) t.equal(exitCode, 0, commands[i]!, { stderr });
  });

  await t.test("config set succeeds beside a rotation", options, async (t) => {
    const setting = server.try("config", "set", "tls-san", "api.example.test");
    const patch = JSON.stringify([
      { op: "test", path: "/spec/settings/tls-san", value: ["api.example.test"] },
      { op: "add", path: "/spec/operations/rotation", value: { id: "spring", keys: ["secrets"] } },
    ]);
    await until("the setting", patienceMs, () =>
      server.kubectl("patch", "cluster/default", "--type=json", "-p", patch),
    );
    t.match(await setting, { exitCode: 0 });
  });
});
