// file /etc/coredns/custom/KEY [ZONES...]: a zone file with wildcards, and without delegations or includes.
import { rcodes } from "../message.ts";
import { invalid, type Directive } from "./corefile.ts";
import { enclosingZones, isInZones, zonesOf, type MountedFile, type ParseContext, type Responder } from "./plugin.ts";
import {
  absoluteName,
  defaultTtlSeconds,
  parseRecord,
  recordSyntax,
  recordWords,
  secondsOf,
  type DataRecord,
} from "./records.ts";

/** @returns a responder for each zone */
export function parseFile(directive: Directive, context: ParseContext): readonly Responder[] {
  const [path = "", ...named] = directive.args;
  const zones = named.length > 0 ? zonesOf(directive, named) : context.zones;
  if (zones.includes("")) throw invalid(directive, "name the zone after the file, or it would hide every other name");
  for (const line of directive.block) if (line.name !== "reload") context.ignore(line);
  const entries = context.files.read(directive, path, entriesOf);
  context.files.chargeRecords(directive, zones.length * entries.length);
  return zones.map((zone) => zoneResponder(zone, readRecords(entries, zone)));
}

function readRecords(entries: ReturnType<typeof entriesOf>, zone: string): readonly DataRecord[] {
  const records: DataRecord[] = [];
  let origin = zone;
  let ttl = defaultTtlSeconds;
  for (const entry of entries) {
    const [first, value = ""] = entry.words;
    const seconds = secondsOf(value);
    if (first === "$ORIGIN") origin = absoluteName(value, origin);
    else if (first === "$TTL" && seconds !== undefined) ttl = seconds;
    else {
      const owner = entry.hasOwner ? [] : [`${records.at(-1)?.name ?? origin}.`];
      const record = parseRecord([...owner, ...entry.words], origin, ttl);
      if (record === undefined) throw invalid(entry, recordSyntax);
      if (record.type === "NS" && record.name.endsWith(`.${zone}`))
        throw invalid(entry, "a delegation is not supported; give that zone a server block with forward");
      records.push(record);
    }
  }
  return records;
}

/** Parentheses continue an entry over several lines. */
function entriesOf({ key, text }: MountedFile) {
  const entries: { readonly location: string; readonly hasOwner: boolean; readonly words: string[] }[] = [];
  let isOpen = false;
  for (const [index, line] of text.split(/\r\n?|\n/).entries()) {
    const words = recordWords(line);
    if (words.length > 0 && !isOpen)
      entries.push({ location: `${key}, line ${index + 1}`, hasOwner: !/^[ \t]/.test(line), words: [] });
    for (const word of words) {
      if (word === "(" || word === ")") isOpen = word === "(";
      else entries.at(-1)?.words.push(word);
    }
  }
  if (isOpen) throw invalid({ location: key }, "a parenthesis is not closed");
  return entries;
}

function zoneResponder(zone: string, records: readonly DataRecord[]): Responder {
  const byName = Map.groupBy(records, ({ name }) => name);
  const existing = new Set([zone, ...byName.keys()].flatMap(enclosingZones));
  const authorities = records.filter(({ type }) => type === "SOA");
  return ({ name, type }) => {
    if (!isInZones(name, [zone])) return undefined;
    // RFC 4592: only the wildcard directly below the closest existing name applies.
    const closest = enclosingZones(name).find((candidate) => existing.has(candidate));
    const found = closest === name ? (byName.get(name) ?? []) : byName.get(`*.${closest}`);
    const answers = (found ?? []).filter((record) => record.type === type || record.type === "CNAME");
    return {
      rcode: found === undefined ? rcodes.nxDomain : rcodes.noError,
      authoritative: true,
      answers: answers.map((record) => ({ ...record, name })),
      authorities: answers.length === 0 ? authorities : [],
    };
  };
}
