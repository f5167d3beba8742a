// The differential test: divides the objects among the resources, runs each, and reduces what differs.
import { crc32 } from "node:zlib";
import type { JsonObject } from "@triarch/apimachinery";
import { seededRng } from "@triarch/base";
import { type Both, isSuccess, type Send } from "../client.ts";
import type { Difference, Group } from "../difference.ts";
import { stringAt } from "../documents.ts";
import { collectExamples } from "../generate/examples.ts";
import { readBases, readSeeds } from "../generate/seeds.ts";
import type { Shape, Shapes } from "../generate/shapes.ts";
import { type Resource, resourceId } from "../surface/discovery.ts";
import { isActing, type Outcome, runKind } from "./kind-run.ts";
import { type Case, caseText, reduce } from "./reduce.ts";
import { compareResponses } from "./responses.ts";
import { dryCreate, type Exchange, prepareNamespace, type Target, withStored } from "./writes.ts";

export interface DifferentialOptions {
  readonly servers: Both<Send>;
  /** The resources and subresources that both servers have. */
  readonly resources: readonly Resource[];
  readonly shapes: Shapes;
  readonly objects: number;
  readonly seed: number;
  /** Runs only these kinds, with the objects that they would get in a full run. Empty for all. */
  readonly only: readonly string[];
  /** Returns the group of a difference, or undefined if it is a known one. */
  readonly record: (difference: Difference) => Group | undefined;
  readonly onProgress: (text: string) => void;
}

export interface Statistics {
  objects: number;
  /** By Kubernetes. */
  accepted: number;
  updates: number;
  protobuf: number;
  /** The objects with an unexplained difference. */
  differing: number;
  /** The objects that differed only at the first attempt. */
  transient: number;
  readonly neverAccepted: string[];
  /** How often each field kept an object from being sent as protobuf. */
  readonly inexpressible: Record<string, number>;
}

const reductionAttemptsMax = 40;
/** A resource may spend this on reductions, or as many requests as it has objects. Further cases are shown whole. */
const reductionRequestsMin = 100;

export async function runDifferential(options: DifferentialOptions): Promise<Statistics> {
  const { servers, resources, shapes, only } = options;
  const creatable = resources.filter(({ name, verbs }) => !name.includes("/") && verbs.includes("create"));
  const seeds = readSeeds().filter(({ object }) => creatable.some((resource) => isOf(resource, object)));
  const examples = collectExamples(shapes, seeds);
  // A kind with a hundred times the fields gets about five times the objects.
  const weights = creatable.map(({ apiVersion, kind }) =>
    Math.cbrt(fieldCount(shapes, shapes.rootOf(apiVersion, kind).shape)),
  );
  const shares = divide(options.objects, weights);
  const counts = { objects: 0, accepted: 0, updates: 0, protobuf: 0, differing: 0, transient: 0 };
  const statistics: Statistics = { ...counts, neverAccepted: [], inexpressible: {} };
  for (const [i, resource] of creatable.entries()) {
    const objects = shares[i] ?? 0;
    if (objects === 0 || (only.length > 0 && !only.includes(resource.kind))) continue;
    options.onProgress(`${resourceId(resource)}: ${objects} objects`);
    const target = { servers, resource };
    await prepareNamespace(target);
    const outcomes = await runKind({
      target,
      source: { shapes, examples, rng: seededRng(crc32(`${options.seed} ${resourceId(resource)}`)) },
      objects,
      seeds: seeds.filter(({ object }) => isOf(resource, object)),
      bases: readBases().filter((object) => isOf(resource, object)),
      subresources: subresourcesOf(resource, resources),
    });
    count(statistics, resource, outcomes);
    statistics.differing += await recordAll(target, outcomes, options.record);
  }
  return statistics;
}

function isOf({ apiVersion, kind }: Resource, object: JsonObject): boolean {
  return stringAt(object, "apiVersion") === apiVersion && stringAt(object, "kind") === kind;
}

function subresourcesOf(parent: Resource, resources: readonly Resource[]): readonly string[] {
  return resources
    .filter((resource) => resourceId(resource).startsWith(`${resourceId(parent)}/`))
    .filter(({ kind, verbs }) => kind === parent.kind && verbs.includes("update"))
    .map(({ name }) => name.slice(parent.name.length + 1));
}

/** Counts the fields below a shape, without those of metadata, and each type once. */
function fieldCount(shapes: Shapes, shape: Shape, seen = new Set<string>()): number {
  if (shape.kind === "scalar") return 0;
  if (shape.kind !== "object") return fieldCount(shapes, shape.items, seen);
  if (seen.has(shape.typeName) || shape.typeName.endsWith(".ObjectMeta")) return 0;
  seen.add(shape.typeName);
  return shapes.fieldsOf(shape.typeName).reduce((sum, field) => sum + 1 + fieldCount(shapes, field.shape, seen), 0);
}

/** Returns whole shares that add up to the total. */
function divide(total: number, weights: readonly number[]): readonly number[] {
  const upTo = (end: number): number => weights.slice(0, end).reduce((sum, weight) => sum + weight, 0);
  const boundary = (end: number): number => Math.round((total * upTo(end)) / upTo(weights.length));
  return weights.map((_, i) => boundary(i + 1) - boundary(i));
}

function count(statistics: Statistics, resource: Resource, outcomes: readonly Outcome[]): void {
  const accepted = outcomes.filter(({ exchange }) => isSuccess(exchange.responses.kubernetes)).length;
  if (accepted === 0) statistics.neverAccepted.push(resourceId(resource));
  statistics.objects += outcomes.length;
  statistics.accepted += accepted;
  statistics.updates += outcomes.filter((outcome) => outcome.case.updates.length > 0).length;
  statistics.protobuf += outcomes.filter(({ exchange }) => exchange.encoding === "protobuf").length;
  statistics.transient += outcomes.filter(({ wasTransient }) => wasTransient).length;
  for (const field of outcomes.flatMap(({ exchange }) => exchange.inexpressible)) {
    statistics.inexpressible[field] = (statistics.inexpressible[field] ?? 0) + 1;
  }
}

/** Gives each new cause a reproduction, and returns the number of objects with an unexplained difference. */
async function recordAll(
  target: Target,
  outcomes: readonly Outcome[],
  record: DifferentialOptions["record"],
): Promise<number> {
  let [differing, requestsLeft] = [0, Math.max(reductionRequestsMin, outcomes.length)];
  for (const outcome of outcomes) {
    const groups = outcome.differences.flatMap((difference) => record(difference) ?? []);
    if (groups.length > 0) differing++;
    for (const group of groups) {
      if (group.reproduction !== undefined) continue;
      // An attempt with an update takes about five requests.
      const cost = outcome.case.updates.length === 0 ? 1 : 5;
      const attemptsMax = Math.min(reductionAttemptsMax, Math.floor(requestsLeft / cost));
      const stillDiffers = async (candidate: Case): Promise<boolean> => {
        requestsLeft -= cost;
        return (await replay(target, outcome.case, candidate)).some(({ cause }) => cause === group.first.cause);
      };
      const sent = { ...outcome.case, encoding: outcome.exchange.encoding };
      group.reproduction = caseText(await reduce(sent, stillDiffers, attemptsMax));
    }
  }
  return differing;
}

async function replay(target: Target, original: Case, candidate: Case): Promise<readonly Difference[]> {
  const { object, updates, encoding } = candidate;
  const { kind } = target.resource;
  const compare = ({ sent, responses }: Exchange): readonly Difference[] => compareResponses(kind, sent, responses);
  const last = updates.at(-1);
  if (last === undefined) return compare(await dryCreate(target, object, encoding));
  if (isActing(target) && object !== original.object) return [];
  return withStored(target, object, async (_, stored) => {
    if (stored === undefined) return [];
    for (const update of updates.slice(0, -1)) await stored.commit(update);
    return compare(await stored.update(last, encoding));
  });
}
