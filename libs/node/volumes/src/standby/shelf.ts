// The volumes' directories in one root, by what they are. A change of that is one rename.
//
//   ROOT/VOLUME              live
//   ROOT/.standby/VOLUME     a standby
//   ROOT/.aside/TIME_VOLUME  files that no other copy has
//
// For a pooled one, the entry is a link that leads to its files only from ROOT itself.
import { join } from "node:path";
import { homeNameOfLink, pooledLinkOf, wordOf } from "@triarch/apimachinery";
import type { Platform } from "@triarch/platform";
import { discard, plainHome, pooledHome, type Home } from "../pool/home.ts";
import { Program, runProgram, script } from "../programs/program.ts";
import { parseStored, recordName, type CopyRecord, type Update } from "./copy-record.ts";

export interface Shelved {
  /** Of the PersistentVolume. */
  readonly name: string;
  readonly kind: "live" | "standby" | "aside";
  /** When it was set aside. */
  readonly atMs: number | undefined;
  readonly entry: string;
  readonly home: Home;
  readonly record: CopyRecord | undefined;
  /** Of a standby: an update that is whole and not committed, and one that is committed and not applied. */
  readonly staged: Update | undefined;
  readonly pending: Update | undefined;
}

/** `retired` is among the deleted volumes, and ends with their retention. */
export type Place =
  { readonly kind: "live" | "standby" } | { readonly kind: "aside" | "retired"; readonly atMs: number };

const fieldCount = 5;
const nameLengthMax = 200;

/** The root's pool must be mounted. */
export async function listShelf(platform: Platform, root: string, signal: AbortSignal): Promise<readonly Shelved[]> {
  using lister = new Program(platform, script(listScript, root), { signal, purpose: `list the copies in ${root}` });
  const fields = (await lister.finish()).toString().split("\0");
  const found: Shelved[] = [];
  for (let index = 0; index + fieldCount <= fields.length; index += fieldCount) {
    const [path = "", target = "", record = "", staged = "", pending = ""] = fields.slice(index, index + fieldCount);
    const [, standby, time, given] = /^(?:(\.standby\/)|\.aside\/(\d+)_)?(.*)$/s.exec(path) ?? [];
    const [name, homeName, entry] = [wordOf(given), homeNameOfLink(target), join(root, path)];
    if (name === undefined) continue;
    found.push({
      name,
      kind: standby !== undefined ? "standby" : time === undefined ? "live" : "aside",
      atMs: time === undefined ? undefined : Number(time),
      entry,
      home: homeName === undefined ? { ...plainHome(root, name), data: entry } : pooledHome(root, name, homeName),
      record: parseStored<CopyRecord>(record),
      staged: parseStored<Update>(staged),
      pending: parseStored<Update>(pending),
    });
  }
  return found;
}

/** @param home a new one, in the pool */
export async function addStandby(platform: Platform, name: string, home: Home, signal: AbortSignal): Promise<void> {
  const text = 'umask 077; mkdir -p -- "$1/.standby"; ln -sfT -- "$2" "$1/.standby/$3"; sync -- "$1/.standby" "$1"';
  const command = script(text, home.root, pooledLinkOf(home.work.slice(home.work.lastIndexOf("/") + 1)), name);
  await runProgram(platform, command, { signal, purpose: "create a standby" });
}

/** It replaces nothing but a link that leads nowhere. */
export async function moveShelved(
  platform: Platform,
  shelved: Shelved,
  place: Place,
  signal: AbortSignal,
): Promise<void> {
  const { name, entry, home } = shelved;
  const atMs = "atMs" in place ? Math.floor(place.atMs) : 0;
  const path = {
    live: name,
    standby: `.standby/${name}`,
    aside: `.aside/${atMs}_${name}`,
    retired: `.deleted/${atMs}_${shelved.kind}_${name.slice(0, nameLengthMax)}`,
  }[place.kind];
  // A plain directory's `work` is found by its name, and would pass for that of the next.
  const work = home.kind === "plain" && shelved.kind === "live" ? home.work : "";
  const text = `umask 077; mkdir -p -- "\${2%/*}"
    if [ -e "$2" ]; then echo "$2 exists" >&2; exit 1; fi
    mv -T -- "$1" "$2"; sync -- "\${1%/*}" "\${2%/*}"
    [ -z "$3" ] || rm -rf -- "$3/${recordName}" "$3/sent"`;
  await runProgram(platform, script(text, entry, join(home.root, path), work), { signal, purpose: `move ${entry}` });
}

export async function removeShelved(platform: Platform, { entry, home }: Shelved, signal: AbortSignal): Promise<void> {
  await discard(platform, home.kind === "pooled" ? home.work : entry, signal);
  await runProgram(platform, ["rm", "-f", "--", entry], { signal, purpose: `remove ${entry}` });
}

/** A live link that leads nowhere is no directory, and neither is a standby's record without its files. */
const listScript = `
cd -- "$1" 2>/dev/null || exit 0
entries() { [ ! -d "$1" ] || find "$1" -mindepth 1 -maxdepth 1 ! -name '.*' -printf "$2%P\\0%l\\0"; }
content() { text=; [ ! -f "$1" ] || IFS= read -r text < "$1" || true; printf '%s\\0' "$text"; }
{ entries . ''; entries .standby .standby/; entries .aside .aside/; } |
while IFS= read -rd '' entry && IFS= read -rd '' target; do
  work=.work/$entry data=$entry
  case $target in .pool/volumes/*/data) work=\${target%/data} data=$target ;; esac
  [[ -d $data || $entry == .standby/* ]] || continue
  printf '%s\\0' "$entry" "$target"
  if [ -d "$data" ]; then content "$work/${recordName}"; else printf '\\0'; fi
  content "$work/incoming/update"; content "$work/pending/update"
done`;
