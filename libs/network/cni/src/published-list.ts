// The built-in network as a file. Chained plugins, such as a service mesh's, add their entries to it, and a pod that
// started without them would bypass the mesh. So the bridge and portmap entries are ours, and all others are kept.
import { randomUUID } from "node:crypto";
import { mkdir, readFile, rename, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { ignoreMissing } from "@triarch/base";
import { builtInListFile, parseListFile, type NetworkList } from "./network-list.ts";

/**
 * Updates our entries of the file. It is not written if they are current, whatever its layout.
 *
 * @returns the list with the entries of others
 * @throws Error if the file is invalid, as it is while another program writes it in place
 */
export async function publishBuiltInList(confDir: string, own: NetworkList): Promise<NetworkList> {
  const file = join(confDir, builtInListFile);
  const content = await readFile(file).catch(ignoreMissing);
  const stored = content && parseListFile(file, content);
  const merged = withForeignEntries(own, stored);
  const text = JSON.stringify(merged, undefined, 2);
  const { name, plugins } = JSON.parse(text) as NetworkList;
  if (stored?.name === name && isDeepStrictEqual(stored.plugins, plugins)) return stored;
  await mkdir(confDir, { recursive: true });
  const temporary = `${file}.${randomUUID()}`;
  await writeFile(temporary, text, { flush: true });
  await rename(temporary, file);
  return merged;
}

/** Entries keep their positions. The first one is always ours, because it creates the interface. */
function withForeignEntries(own: NetworkList, stored: NetworkList | undefined): NetworkList {
  const storedTypes = stored?.plugins.map(({ type }) => type) ?? [];
  const absent = own.plugins.filter(({ type }) => !storedTypes.includes(type));
  const updated = (stored?.plugins ?? []).map((entry) => own.plugins.find(({ type }) => type === entry.type) ?? entry);
  const [first] = own.plugins;
  const rest = [...absent, ...updated].filter((entry) => entry !== first);
  return { ...own, plugins: first === undefined ? rest : [first, ...rest] };
}
