// hosts [FILE [ZONES...]] { IP NAME...; ttl SECONDS; no_reverse; fallthrough [ZONES...] }
import { canonicalAddress, isIpv4 } from "@triarch/apimachinery";
import { reversedAddress } from "../cluster-zone.ts";
import { rcodes } from "../message.ts";
import { invalid, parseCorefile, type Directive } from "./corefile.ts";
import { isInZones, validName, zonesOf, type MountedFile, type ParseContext, type Responder } from "./plugin.ts";
import { defaultTtlSeconds, secondsOf, type DataRecord } from "./records.ts";

interface Entry {
  readonly ip: string;
  readonly name: string;
}

/** The lines of a file or of a block. */
interface Table {
  readonly byName: ReadonlyMap<string, readonly Entry[]>;
  readonly byIp: ReadonlyMap<string, readonly Entry[]>;
  readonly options: { fallthrough?: readonly string[]; ttl?: number; hasReverse?: boolean };
}

export function parseHosts(directive: Directive, context: ParseContext): Responder {
  const zones = zonesOf(directive, directive.args.slice(1));
  const [file, block] = [tableOfFile(directive, context), tableOf(directive.block)];
  // In the main server, an entry without `fallthrough` would otherwise end the resolution of every other name.
  const passesAll = context.zones.includes("") && zones.includes("");
  const {
    fallthrough = passesAll ? [""] : [],
    ttl = defaultTtlSeconds,
    hasReverse = true,
  } = { ...file?.options, ...block.options };
  const find = (index: "byName" | "byIp", key: string): readonly Entry[] =>
    [file, block].flatMap((table) => table?.[index].get(key) ?? []);
  const found = { rcode: rcodes.noError, authoritative: true };
  return ({ name, type }) => {
    if (type === "PTR") {
      const hosts = hasReverse ? find("byIp", canonicalAddress(reversedAddress(name) ?? "") ?? "") : [];
      if (hosts.length === 0) return undefined;
      return { ...found, answers: hosts.map((host) => ({ type, name, ttl, data: host.name })) };
    }
    if (!isInZones(name, zones)) return undefined;
    const records = find("byName", name).map(({ ip }): DataRecord => ({
      type: isIpv4(ip) ? "A" : "AAAA",
      name,
      ttl,
      data: ip,
    }));
    if (records.length > 0) return { ...found, answers: records.filter((record) => record.type === type) };
    return isInZones(name, fallthrough) ? undefined : { rcode: rcodes.servFail };
  };
}

function tableOf(lines: readonly Directive[]): Table {
  const entries: Entry[] = [];
  const options: Table["options"] = {};
  for (const line of lines) {
    const ip = canonicalAddress(line.name);
    const seconds = secondsOf(line.args[0]);
    if (ip !== undefined && line.args.length > 0)
      for (const name of line.args) entries.push({ ip, name: validName(line, name) });
    else if (line.name === "fallthrough") options.fallthrough = zonesOf(line, line.args);
    else if (line.name === "ttl" && seconds !== undefined) options.ttl = seconds;
    else if (line.name === "no_reverse") options.hasReverse = false;
    else if (line.name !== "reload") throw invalid(line, "write IP NAME..., ttl SECONDS, no_reverse or fallthrough");
  }
  return { byName: Map.groupBy(entries, ({ name }) => name), byIp: Map.groupBy(entries, ({ ip }) => ip), options };
}

/** Configurations often name a file that does not exist, only to be able to list zones after it. */
function tableOfFile(directive: Directive, context: ParseContext): Table | undefined {
  const [path] = directive.args;
  if (path === undefined) return undefined;
  if (path.includes("custom/")) return context.files.read(directive, path, parseHostsFile);
  context.ignore({ ...directive, name: `the file ${path}` });
  return undefined;
}

function parseHostsFile({ key, text }: MountedFile): Table {
  return tableOf(parseCorefile(key, text));
}
