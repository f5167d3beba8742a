import t from "tap";
import { AuthClient } from "./auth-client.ts";
import { Fixtures, prepare } from "./error-fixtures.ts";
import { rows } from "./error-rows.ts";
import { laterPrograms, startRealEtcd } from "./real-etcd.ts";

// Checks each row of etcd's error table: its message and code as they arrive over the wire.

t.setTimeout(60_000);

t.test("every error is triggered, or listed with the reason why it cannot be", async (t) => {
  const fixtures = new Fixtures(t);
  for (const [code, text, how] of rows) {
    if ("unreachable" in how) {
      t.comment(`unreachable: ${text}: ${how.unreachable}`);
      continue;
    }
    const outcome = await how.trigger(await fixtures.client(how.on));
    t.strictSame([outcome.code, outcome.message], [code, `etcdserver: ${text}`], text);
  }
});

t.test("a later etcd returns the same errors where they can be triggered", async (t) => {
  for (const { version, file } of laterPrograms("etcd")) {
    const etcd = await startRealEtcd(t.testdir({}), [], file);
    t.teardown(() => etcd.close());
    const client = new AuthClient(etcd.url);
    t.teardown(() => client.close());
    await prepare(client);
    for (const [code, text, how] of rows) {
      if ("unreachable" in how || how.on !== "peer") continue;
      const outcome = await how.trigger(client);
      t.strictSame([outcome.code, outcome.message], [code, `etcdserver: ${text}`], `${version}: ${text}`);
    }
  }
});
