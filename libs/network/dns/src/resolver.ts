// Routes a question to the cluster zone or to the forwarder, and follows ExternalName aliases.
import type { Question } from "dns-packet";
import type { Rng } from "@triarch/base";
import {
  isInDomain,
  pointerRecords,
  recordsAt,
  reversedAddress,
  soaRecord,
  type Zone,
  type ZoneRecord,
} from "./cluster-zone.ts";
import { rcodes, type Resolution } from "./message.ts";
import { isEncodableName } from "./names.ts";

const aliasDepthMax = 8;
/** SRV targets whose addresses are added to a response. */
const glueTargetsMax = 16;

export interface ResolverOptions extends Zone {
  /** Until the source is loaded, cluster names get SERVFAIL, which clients do not cache. */
  readonly isLoaded: () => boolean;
  /** Reverse lookups of pod and Service addresses are never forwarded. */
  readonly isClusterAddress: (ip: string) => boolean;
  readonly forward: (question: Question) => Promise<Resolution>;
  readonly rng: Rng;
}

/** Resolves one question of class IN. */
export async function resolveQuestion(zone: ResolverOptions, question: Question, depth = 0): Promise<Resolution> {
  const { type } = question;
  const name = question.name.toLowerCase();
  const ip = reversedAddress(name);
  const pointers = ip === undefined ? [] : pointerRecords(zone, name, ip);
  const isOurs = ip === undefined ? isInDomain(name, zone.domain) : pointers.length > 0 || zone.isClusterAddress(ip);
  if (!isOurs) return zone.forward({ type, name });
  if (!zone.isLoaded() || depth > aliasDepthMax) return { rcode: rcodes.servFail };
  if (ip !== undefined && pointers.length === 0) return { rcode: rcodes.nxDomain, authoritative: true };

  const records = ip === undefined ? recordsAt(zone, name) : pointers;
  const found = { rcode: records === undefined ? rcodes.nxDomain : rcodes.noError, authoritative: true };
  const alias = records?.[0];
  if (alias?.type === "CNAME" && !isEncodableName(alias.data)) return { rcode: rcodes.servFail };
  if (alias?.type === "CNAME" && type !== "CNAME") {
    const target = await resolveQuestion(zone, { type, name: alias.data }, depth + 1);
    return { ...found, answers: [alias, ...(target.answers ?? [])] };
  }
  const answers = (records ?? []).filter((record) => record.type === type || (type as string) === "ANY");
  if (answers.length === 0) return { ...found, authorities: ip === undefined ? [soaRecord(zone.domain)] : [] };
  // Most clients use the first address, so the order rotates.
  answers.push(...answers.splice(0, zone.rng.int(answers.length)));
  return {
    ...found,
    answers: answers.map((record) => ({ ...record, name: question.name })),
    additionals: glue(zone, answers),
  };
}

function glue(zone: Zone, answers: readonly ZoneRecord[]): ZoneRecord[] {
  const targets = new Set(answers.flatMap((record) => (record.type === "SRV" ? [record.data.target] : [])));
  return [...targets]
    .slice(0, glueTargetsMax)
    .flatMap((target) => recordsAt(zone, target) ?? [])
    .filter((record) => record.type === "A" || record.type === "AAAA");
}
