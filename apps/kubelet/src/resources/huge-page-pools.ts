// The huge pages that the kernel has reserved.
import { join } from "node:path";
import type { Amounts } from "@triarch/apimachinery";
import type { Platform } from "@triarch/platform";
import { hugePageResource } from "../containers/huge-pages.ts";

/** Bytes by resource name, for every page size that the kernel has. */
export async function hugePagePools({ files }: Platform, folder = "/sys/kernel/mm/hugepages"): Promise<Amounts> {
  const pools = new Map<string, number>();
  for (const name of files.existsSync(folder) ? await files.readdir(folder) : []) {
    const pageBytes = 1024 * Number(/^hugepages-(\d+)kB$/.exec(name)?.[1] ?? 0);
    if (pageBytes === 0) continue;
    const count = Number(await files.readFile(join(folder, name, "nr_hugepages"), "utf8"));
    pools.set(hugePageResource(pageBytes), count * pageBytes);
  }
  return pools;
}
