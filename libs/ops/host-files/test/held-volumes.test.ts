import { symlinkSync } from "node:fs";
import { join, relative } from "node:path";
import t from "tap";
import { claimNamesFile, claimNamesText } from "@triarch/apimachinery";
import { systemPlatform as platform } from "@triarch/platform";
import { heldVolumes } from "../src/specs/held-volumes.ts";

t.test("every volume directory that a deletion would reach counts, with or without its claim's name", async (t) => {
  const names = claimNamesText([
    { metadata: { name: "pvc-1" }, spec: { claimRef: { namespace: "shop", name: "db" } } },
  ]);
  const folder = t.testdir({
    data: {
      "host.json": "{}",
      kubelet: {
        [claimNamesFile]: names,
        "local-path": {
          "pvc-1": { rows: "1" },
          "pvc-2": {},
          ".aside": { "7_pvc-1": {} },
          ".deleted": { "1_a_pvc-0": {} },
          "lost+found": {},
        },
        "local-path-folders": {},
      },
      w1: { [claimNamesFile]: "{damaged", "local-path": { "pvc-3": {}, ".standby": { "pvc-6": {} } } },
      w2: { "local-path": t.fixture("symlink", "../../outside") },
      inside: { own: { "pvc-4": {} } },
    },
    outside: { "pvc-5": {} },
  });
  const root = join(folder, "data");
  symlinkSync(join(root, "inside/own"), join(root, "kubelet/local-path-folders/a"));
  symlinkSync(join(folder, "outside"), join(root, "kubelet/local-path-folders/b"));
  t.strictSame(
    (await heldVolumes(root, { platform })).map(({ path, claim }) => [relative(root, path), claim]),
    [
      ["kubelet/local-path/pvc-1", "shop/db"],
      ["kubelet/local-path/pvc-2", undefined],
      ["kubelet/local-path/.aside/7_pvc-1", "shop/db"],
      ["inside/own/pvc-4", undefined],
      ["w1/local-path/pvc-3", undefined],
      ["w1/local-path/.standby/pvc-6", undefined],
    ],
  );
});
