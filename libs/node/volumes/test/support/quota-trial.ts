// What a kernel with XFS quotas does to a pooled volume. test/install/volume-pool.long.ts runs it on Debian's kernel.
import { spawnSync } from "node:child_process";
import { statfsSync } from "node:fs";
import { systemPlatform as platform } from "@triarch/platform";
import { capture, createData, pooledHome, publish, type Home, type Pool } from "../../src/index.ts";

const mebi = 2 ** 20;
const { signal } = new AbortController();

export const expectedOfQuotas = {
  useWithPoint: [12, 5],
  beyondLimit: "full",
  sizeInDf: 20,
  afterRaise: "written",
  escaped: "written",
  useAfterRecount: 54,
  afterRecount: "full",
  withoutLimit: "written",
};

export async function tryQuotas(pool: Pool, root: string): Promise<typeof expectedOfQuotas> {
  const quotas = pool.quotas!;
  const home = pooledHome(root, "limited", "limited.1");
  await createData(platform, home, signal);
  await quotas.claim(home.data);
  await publish(platform, home, signal);
  await quotas.limit(`${home.path}/`, 20 * mebi);
  const used = async () => Math.round((await quotas.use(`${home.path}/`)).usedBytes / mebi);
  write(home, "d/first", 12, "mkdir d; mkfifo pipe; ln -s /etc link");
  const whileStill = (work: (signal: AbortSignal) => Promise<unknown>) => work(signal).then(() => 0);
  await capture(platform, { volumes: [{ home, previousAtMs: undefined }], whileStill, signal });
  const useWithPoint = [await used(), (await quotas.use(home.data)).inodesUsed];
  const beyondLimit = write(home, "second", 12);
  const sizeInDf = (statfsSync(home.data).blocks * statfsSync(home.data).bsize) / mebi;
  await quotas.limit(home.data, 40 * mebi);
  const afterRaise = write(home, "second", 12);
  // A file's owner can move it to another project.
  const escaped = write(home, "own", 30, "touch own; xfs_io -c 'chproj 0' own");
  await quotas.claim(home.data);
  const [useAfterRecount, afterRecount] = [await used(), write(home, "third", 1)];
  await quotas.limit(home.data, undefined);
  const withoutLimit = write(home, "third", 1);
  return { useWithPoint, beyondLimit, sizeInDf, afterRaise, escaped, useAfterRecount, afterRecount, withoutLimit };
}

export function write({ data }: Pick<Home, "data">, name: string, mebis: number, before = "true"): string {
  const text = `${before}; dd if=/dev/zero of=${name} bs=1M count=${mebis} conv=fsync status=none`;
  const { stderr } = spawnSync("sh", ["-c", text], { cwd: data, encoding: "utf8" });
  return stderr.includes("No space left on device") ? "full" : stderr || "written";
}
