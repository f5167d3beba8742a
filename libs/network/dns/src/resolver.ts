// Routes a question through the custom configuration to the cluster zone or to the forwarder, and follows ExternalName aliases.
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
import { rcodes, responseBytesMax, type QueryOrigin, type Resolution } from "./message.ts";
import { isEncodableName } from "./names.ts";
import type { NameServer } from "./upstream.ts";

/** A record whose name and data are both compressed. */
const recordBytesMin = 14;
/** An SRV record without the characters of its target, which is never compressed. */
const srvBytesMin = 20;
const aliasDepthMax = 8;
/** SRV targets whose addresses are added to a response. */
const glueTargetsMax = 16;

export interface NextSteps {
  /** In the cluster zone, or else through `servers`, which are by default the usual upstream ones. */
  readonly resolve: (question: Question, servers?: readonly NameServer[]) => Promise<Resolution>;
  readonly followAlias: (question: Question) => Promise<Resolution>;
}

export type CustomResolver = (question: Question, next: NextSteps) => Promise<Resolution>;

export interface ResolverOptions extends Zone {
  /** Until the source is loaded, cluster names get SERVFAIL, which clients do not cache. */
  readonly isLoaded: () => boolean;
  /** Reverse lookups of pod and Service addresses are never forwarded. */
  readonly isClusterAddress: (ip: string) => boolean;
  readonly forward: (question: Question, client?: string, servers?: readonly NameServer[]) => Promise<Resolution>;
  /** Sees each question first. */
  readonly custom?: () => CustomResolver | undefined;
  readonly rng: Rng;
}

/** Resolves one question of class IN. */
export async function resolveQuestion(
  zone: ResolverOptions,
  question: Question,
  depth = 0,
  origin: QueryOrigin = { client: "", bytesMax: responseBytesMax.tcp },
): Promise<Resolution> {
  const custom = zone.custom?.();
  if (custom === undefined) return resolveStandard(zone, question, depth, origin);
  if (depth > aliasDepthMax) return { rcode: rcodes.servFail };
  return custom(question, {
    resolve: (rewritten, servers) => resolveStandard(zone, rewritten, depth, origin, servers),
    followAlias: (target) => resolveQuestion(zone, target, depth + 1, origin),
  });
}

async function resolveStandard(
  zone: ResolverOptions,
  question: Question,
  depth: number,
  origin: QueryOrigin,
  servers?: readonly NameServer[],
): Promise<Resolution> {
  const { type } = question;
  const name = question.name.toLowerCase();
  const ip = reversedAddress(name);
  const pointers = ip === undefined ? [] : pointerRecords(zone, name, ip);
  const isOurs = ip === undefined ? isInDomain(name, zone.domain) : pointers.length > 0 || zone.isClusterAddress(ip);
  if (!isOurs) return zone.forward({ type, name }, origin.client, servers);
  if (!zone.isLoaded() || depth > aliasDepthMax) return { rcode: rcodes.servFail };
  if (ip !== undefined && pointers.length === 0) return { rcode: rcodes.nxDomain, authoritative: true };

  // One more than can fit, so that the response is marked as truncated.
  const recordsMax = Math.floor(origin.bytesMax / recordBytesMin) + 1;
  const srvMax = type === "SRV" || (type as string) === "ANY" ? recordsMax : 0;
  const records = ip === undefined ? recordsAt(zone, name, srvMax) : pointers;
  const found = { rcode: records === undefined ? rcodes.nxDomain : rcodes.noError, authoritative: true };
  const alias = records?.[0];
  if (alias?.type === "CNAME" && !isEncodableName(alias.data)) return { rcode: rcodes.servFail };
  if (alias?.type === "CNAME" && type !== "CNAME") {
    const target = await resolveQuestion(zone, { type, name: alias.data }, depth + 1, origin);
    return { ...found, answers: [alias, ...(target.answers ?? [])] };
  }
  const answers = (records ?? []).filter((record) => record.type === type || (type as string) === "ANY");
  if (answers.length === 0) return { ...found, authorities: ip === undefined ? [soaRecord(zone.domain)] : [] };
  // Most clients use the first address, so the order rotates.
  const first = zone.rng.int(answers.length);
  const sent = [...answers.slice(first), ...answers.slice(0, first)].slice(0, recordsMax);
  return {
    ...found,
    answers: sent.map((record) => ({ ...record, name: question.name })),
    additionals: glue(zone, sent, origin.bytesMax),
  };
}

/** Each lookup scans the Service's endpoints, so there is none for an address that cannot fit. */
function glue(zone: Zone, answers: readonly ZoneRecord[], bytesMax: number): ZoneRecord[] {
  const targets = answers.flatMap((record) => (record.type === "SRV" ? [record.data.target] : []));
  const leftBytes = targets.reduce((left, target) => left - srvBytesMin - target.length, bytesMax);
  return [...new Set(targets)]
    .slice(0, Math.min(glueTargetsMax, Math.max(0, Math.floor(leftBytes / recordBytesMin))))
    .flatMap((target) => recordsAt(zone, target, 0) ?? [])
    .filter((record) => record.type === "A" || record.type === "AAAA");
}
