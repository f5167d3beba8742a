import t from "tap";
import { emptyKeyring, mergeKeyrings, withVolumeKeys, type Keyring } from "@triarch/plans";
import { systemPlatform as platform } from "@triarch/platform";
import { installKeyring, newSecretsKey, readKeyring, writeKeyring } from "../src/credentials/keyring-files.ts";

const [first, second] = [newSecretsKey({ platform }), newSecretsKey({ platform })];
const keyring = withVolumeKeys(emptyKeyring, [first]);

t.test("a merge keeps every volume key, and all servers reach the same keyring", async (t) => {
  const others: Keyring[] = [
    { ...emptyKeyring, serial: 9 },
    { ...emptyKeyring, serial: 1 },
    withVolumeKeys(emptyKeyring, [second]),
  ];
  for (const other of others) {
    const merged = mergeKeyrings(keyring, other);
    t.same(new Set(merged.volumeKeys), new Set([first, ...(other.volumeKeys ?? [])]));
    t.ok(merged.serial > other.serial, "a server of 0.6.0 takes it");
    for (const again of [mergeKeyrings(other, keyring), mergeKeyrings(other, merged), mergeKeyrings(merged, keyring)])
      t.equal(JSON.stringify(again), JSON.stringify(merged));
  }
});

t.test("a volume key that 0.6.0 has dropped from the keyring comes back", async (t) => {
  const pki = t.testdir();
  await installKeyring(platform, pki, keyring);
  await writeKeyring(pki, { ...emptyKeyring, serial: 5 }, { platform });
  await installKeyring(platform, pki, await readKeyring(pki, { platform }));
  t.match(await readKeyring(pki, { platform }), { serial: 5, volumeKeys: [first] });
});
