// Local-path volumes in a folder outside the data directory.
import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import {
  localPath,
  volumeAnnotations,
  volumeDirectory,
  volumeFolder,
  type PersistentVolume,
} from "@triarch/apimachinery";
import type { KubeClient } from "@triarch/client";
import { systemPlatform } from "@triarch/platform";
import { silentLogger } from "@triarch/telemetry";
import { LocalVolumes } from "../src/volumes/local-volumes.ts";
import { NodeDirectories } from "../src/volumes/node-directories.ts";

t.test("a volume from its creation to the end of its retention", async (t) => {
  const { signal } = new AbortController();
  const top = t.testdir();
  const folder = join(top, "disk");
  const path = join(folder, "own", "pv");
  const volumeIn = (state: string, nodePath = folder): PersistentVolume => ({
    metadata: {
      name: "pv",
      annotations: {
        [volumeAnnotations.provisionedBy]: localPath.provisioner,
        [volumeAnnotations.selectedNode]: "n",
        [volumeDirectory.stateAnnotation]: state,
        [volumeFolder.classAnnotation]: nodePath,
      },
    },
  });
  const [requested, expected] = [volumeIn("requested"), volumeIn("expected")];
  const start = (subfolder: string) => {
    const directories = new NodeDirectories(systemPlatform, join(top, "data"), undefined, {
      subfolder,
      logger: silentLogger,
    });
    const client = { get: async () => requested } as unknown as KubeClient;
    return {
      roots: directories.volumeRoots,
      volumes: new LocalVolumes(systemPlatform, { client, nodeName: "n", directories, isHollow: false }),
    };
  };
  const { roots, volumes } = start("own");
  await t.rejects(volumes.require(requested, signal), /disk, does not exist; create or mount it/);
  await t.rejects(volumes.inspect(volumeIn("requested", "relative")), /invalid folder/);
  mkdirSync(folder);
  t.equal(await volumes.inspect(requested), "found");
  t.equal(await volumes.require(expected, signal), path);
  t.equal(statSync(join(folder, "own")).mode & 0o777, 0o700);
  writeFileSync(join(path, "file"), "rows");

  renameSync(folder, join(top, "unmounted"));
  t.same([await volumes.inspect(expected), await volumes.isLost(path), existsSync(folder)], ["missing", true, false]);
  renameSync(join(top, "unmounted"), folder);

  const copy = start("copy");
  t.same([await copy.volumes.inspect(expected), await copy.roots.keep(expected, 1)], ["missing", "absent"]);
  t.equal(await roots.keep(expected, 1), "kept");
  t.same(await copy.roots.removeWhile(() => true), [], "a test copy reaches nothing");
  t.equal(await volumes.inspect(expected), "found", "a restore brings it back");
  t.equal(readFileSync(join(path, "file"), "utf8"), "rows");

  await roots.keep(expected, 2);
  t.same(await roots.removeWhile((_atMs, root) => !root.startsWith(folder)), [], "pressure on another disk");
  t.equal((await start("own").roots.removeWhile(() => true)).length, 1, "it expires after a restart");
  t.same(readdirSync(join(folder, "own", ".deleted")), []);
});
