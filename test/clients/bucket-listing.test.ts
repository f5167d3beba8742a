// What a listing of the bucket costs.
import t from "tap";
import { systemPlatform as platform } from "@triarch/platform";
import { Transfers } from "../../libs/ops/backups/src/storage/transfers.ts";
import { startBucket } from "../../libs/store/etcd-server/test/memory-bucket.ts";

t.test("one request lists every folder, unless other programs have many objects there", async (t) => {
  await using bucket = await startBucket(t.testdir());
  const own = ["triarch-a", "changes/triarch-b", "recovery/triarch-c", "histories/triarch-d"];
  for (const name of [...own, "staging/triarch-e", "notes.txt"]) bucket.sizes.set(name, 1);
  const transfers = new Transfers(platform);
  const list = async () => {
    const { files, requestCount } = await transfers.list(bucket.location);
    return [files.map(({ name }) => name).sort(), requestCount, bucket.listedPrefixes.splice(0).length];
  };
  t.same(await list(), [own.toSorted(), 1, 1]);
  for (let number = 0; number < 3_000; number += 1) bucket.sizes.set(`velero/${number}`, 1);
  t.same(await list(), [own.toSorted(), 4, 5]);
  t.same(await list(), [own.toSorted(), 4, 4]);
});
