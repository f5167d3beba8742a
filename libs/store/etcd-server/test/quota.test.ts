import { randomBytes } from "node:crypto";
import { utf8 } from "@triarch/base";
import { AlarmAction, AlarmType } from "@triarch/etcd-proto";
import t from "tap";
import { waitFor } from "@triarch/test-support";
import type { EtcdServer } from "../src/index.ts";
import { LocalCluster } from "./local-cluster.ts";

const quotaBytes = 4_000_000;
const noSpace = { message: "etcdserver: mvcc: database space exceeded" };
const put = (key: string, sizeBytes: number) => ({ key: utf8(key), value: randomBytes(sizeBytes) });
const hasAlarm = async (server: EtcdServer): Promise<boolean> => /NOSPACE/.test((await server.status()).errors.join());

async function liveBytes(server: EtcdServer): Promise<number> {
  await server.readBarrier();
  return (await server.status()).dbSizeInUse;
}

t.test(
  "members agree on the live size, which an open snapshot, a defragment and a restart do not change",
  async (t) => {
    const cluster = await LocalCluster.start(t, 3, { quotaBytes });
    const { server } = await cluster.leader();
    for (let count = 0; count < 6; count++) await server.put(put(`/old/${count}`, 500_000));
    const snapshot = await server.snapshot();
    await snapshot.chunks.next();
    const { header } = await server.deleteRange({ key: utf8("/old/"), rangeEnd: utf8("/old0") });
    await server.compact({ revision: header?.revision ?? 0, physical: true });
    for (let count = 0; count < 6; count++) await server.put(put(`/new/${count}`, 500_000));
    await server.defragment();
    await server.put(put("/fits", 1));
    const { dbSize, dbSizeInUse } = await server.status();
    t.ok(dbSize > quotaBytes, "the files are above the quota");
    t.ok(dbSizeInUse > 3_000_000 && dbSizeInUse < 3_001_000);
    await snapshot.chunks.return?.();
    const [follower = ""] = await cluster.followers();
    await cluster.stop(follower);
    await cluster.startMember(follower);
    for (const member of cluster.running) {
      await waitFor(async () => (await liveBytes(member.server)) === dbSizeInUse);
      t.notOk(await hasAlarm(member.server));
    }
  },
);

t.test(
  "at the quota only the reserves take writes; an alarm in the log blocks them, as in every version",
  async (t) => {
    const cluster = await LocalCluster.start(t, 3, { quotaBytes });
    const { server } = await cluster.leader();
    for (let count = 0; count < 4; count++) await server.put(put(`/fill/${count}`, 995_000));
    for (const member of cluster.running) {
      await waitFor(() => hasAlarm(member.server));
      await t.rejects(member.server.put(put("/a", 1)), noSpace);
      await member.server.txn({ success: [{ requestPut: put("/a", 1) }] }, "cleanup");
    }
    const large = { success: [{ requestPut: put("/a", 1_000_000) }] };
    for (let count = 0; count < 8; count++) await server.txn(large, "cleanup");
    await t.rejects(server.txn(large, "cleanup"), noSpace);
    await t.rejects(server.txn(large, "shared", 8_000_000), noSpace);
    await server.txn(large, "shared", 1_000_000);
    await server.txn(large, "control");

    const logged = { memberId: 7n, alarm: AlarmType.noSpace };
    await server.alarm({ ...logged, action: AlarmAction.activate });
    await t.rejects(server.txn(large, "control"), noSpace);
    await server.alarm({ ...logged, action: AlarmAction.deactivate });

    await server.alarm({ ...logged, memberId: server.header().memberId, action: AlarmAction.activate });
    const small = { success: [{ requestPut: put("/a", 1) }] };
    await waitFor(() =>
      server.txn(small, "control").then(
        () => true,
        () => false,
      ),
    );
    await waitFor(() => hasAlarm(server));
    t.pass("a member replaces its own logged alarm with the quota alarm");
  },
);
