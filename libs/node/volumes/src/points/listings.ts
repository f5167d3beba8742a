// Reads the listings of tree-plan.ts. A folder keeps one as `stamps`, compressed with gzip.
import type { Platform } from "@triarch/platform";
import { Program, recordsOf, script } from "../programs/program.ts";
import { confined } from "../programs/sandbox.ts";
import { VolumeError } from "../programs/volume-error.ts";
import { addRecord, listingTests, recordOf, type Listing } from "./tree-plan.ts";

/** Listing more would take longer than a pod may be paused. */
const entriesMax = 500_000;

export async function readListing(program: Program, codes: readonly number[]): Promise<Listing> {
  const listing = new Map<string, string>();
  program.stdin.end();
  for await (const records of recordsOf(program.stdout, "\0")) {
    for (const record of records) addRecord(listing, record);
    if (listing.size > entriesMax) throw new VolumeError("noPoint", `it has more than ${entriesMax} files and folders`);
  }
  await program.succeeded(codes);
  if (!listing.has("")) throw new VolumeError("program", "a listing lacks the volume's root");
  return listing;
}

/** @returns undefined if the folder has none that can be read */
export async function readStamps(
  platform: Platform,
  folder: string,
  signal: AbortSignal,
): Promise<Listing | undefined> {
  const options = { signal, purpose: "read a listing" };
  using reader = new Program(platform, script('gzip -dc -- "$1/stamps"', folder), options);
  return await readListing(reader, [0]).catch(() => void signal.throwIfAborted());
}

export function stampsOf(listing: Listing): Buffer {
  return Buffer.from([...listing].map(recordOf).join(""), "latin1");
}

/** @param isLive files may vanish meanwhile */
export async function listTree(
  platform: Platform,
  { folder, isLive }: { readonly folder: string; readonly isLive: boolean },
  signal: AbortSignal,
): Promise<Listing> {
  const command = confined({ readOnly: { "/data": folder } }, ["find", "/data", "-xdev", "(", ...listingTests, ")"]);
  using lister = new Program(platform, command, { signal, purpose: "list the volume's files" });
  return await readListing(lister, isLive ? [0, 1] : [0]);
}
