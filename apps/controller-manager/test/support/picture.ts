// A snapshot ("picture") of what controllers write in a namespace, with placeholders for values that differ between
// runs.
import {
  lastChangeTriggerTime,
  type EndpointSlice,
  type Event,
  type ObjectMeta,
  type Pod,
} from "@triarch/apimachinery";
import { type KubeObject, namespaceIndex, resourcePath, resourceRefs } from "@triarch/client";
import { nameOf, stableJson } from "@triarch/reconcile";
import type { SharedInformers } from "../../src/controller.ts";
import { rootCa } from "./cluster.ts";
import { kinds, pick, type Facts } from "./picture-facts.ts";

export type Picture = Readonly<Record<string, unknown>>;

/** Takes pictures of one namespace, and tracks placeholders and creation steps across them. */
export class Camera {
  readonly #informers: SharedInformers;
  readonly #namespace: string;
  readonly #births = new Map<string, number>();
  readonly #hashes: string[] = [];
  /** Generated names, with what they were generated from. */
  readonly #names = new Map<string, string>();
  readonly #addresses = new Map<string, string>();
  readonly #minutes = new Set<string>();
  readonly #clusterPaths: readonly string[];
  #changes = 0;

  /** @param clusterPaths the cluster-scoped objects that belong to the scenario */
  constructor(informers: SharedInformers, namespace: string, clusterPaths: readonly string[]) {
    this.#clusterPaths = clusterPaths;
    this.#informers = informers;
    this.#namespace = namespace;
    const count = ({ object }: { readonly object: KubeObject }): void => {
      if ((object.metadata?.namespace ?? namespace) === namespace) this.#changes += 1;
    };
    for (const ref of [...Object.values(kinds).map((kind) => kind.ref), resourceRefs.events])
      informers.get<KubeObject>(ref).onChange(count);
    informers.get<Pod>(resourceRefs.pods).onChange(({ object }) => this.#notice(object, "pod"));
    informers.get<EndpointSlice>(resourceRefs.endpointSlices).onChange(({ object }) => this.#notice(object, "slice"));
    informers.get(resourceRefs.jobs).onChange(({ object }) => {
      const minute = /\d{8}$/.exec(nameOf(object))?.[0];
      if (object.metadata?.namespace === namespace && minute !== undefined) this.#minutes.add(minute);
    });
    for (const ref of [resourceRefs.replicaSets, resourceRefs.controllerRevisions])
      informers.get(ref).onChange(({ object }) => {
        const hash = Object.entries(object.metadata?.labels ?? {}).find(([key]) => key.endsWith("hash"))?.[1];
        if (object.metadata?.namespace !== namespace || hash === undefined) return;
        if (!this.#hashes.includes(hash)) this.#hashes.push(hash);
      });
  }

  /** Changes in the namespace so far: a picture changes only with them. */
  get changes(): number {
    return this.#changes;
  }

  #notice(object: Pod | EndpointSlice, what: string): void {
    const { namespace, name = "", generateName } = object.metadata ?? {};
    if (namespace !== this.#namespace) return;
    if (generateName !== undefined && name.length === generateName.length + 5 && !this.#names.has(name)) {
      const number = [...this.#names.values()].filter((name) => name.startsWith(`${generateName}<${what}`)).length + 1;
      this.#names.set(name, `${generateName}<${what}${number}>`);
    }
    const ip = "status" in object ? object.status?.podIP : undefined;
    if (ip !== undefined) this.#addresses.set(ip, name);
  }

  /** Replaces names, hashes and addresses with placeholders. */
  #marked(text: string): string {
    let result = text;
    for (const [ip, name] of this.#addresses) result = result.replaceAll(`"${ip}"`, `"<ip:${name}>"`);
    for (const [name, mark] of this.#names) result = result.replaceAll(name, mark);
    for (const [i, hash] of this.#hashes.entries()) result = result.replaceAll(hash, `<hash${i + 1}>`);
    for (const [i, minute] of [...this.#minutes].entries()) result = result.replaceAll(minute, `<minute${i + 1}>`);
    return result.replaceAll(/[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}/g, "<uid>");
  }

  /** Resolves the placeholders in a recorded path. */
  unmarked(text: string): string {
    let result = text;
    for (const [i, hash] of this.#hashes.entries()) result = result.replaceAll(`<hash${i + 1}>`, hash);
    for (const [name, mark] of this.#names) result = result.replaceAll(mark, this.#standIn(name));
    return result.replaceAll(/<uid:(\w+)\/([^>]+)>/g, (_, kind: string, name: string) => {
      const ref = kinds[kind]?.ref;
      const found = ref === undefined ? undefined : this.#informers.get(ref).lister.get(`${this.#namespace}/${name}`);
      return found?.metadata?.uid ?? "not-found";
    });
  }

  /** Which of several equal pods was deleted is unspecified, so a live sibling replaces a missing pod. */
  #standIn(name: string): string {
    const pods = this.#informers.get<Pod>(resourceRefs.pods).lister;
    if (pods.get(`${this.#namespace}/${name}`) !== undefined) return name;
    const kind = (item: string): string | undefined => this.#names.get(item)?.replace(/<pod\d+>$/, "");
    const living = pods.byIndex(namespaceIndex, this.#namespace).map((pod) => pod.metadata?.name ?? "");
    return living.find((candidate) => kind(candidate) === kind(name)) ?? name;
  }

  /** @param wanted kinds to be in the picture; `withRootCa`: the published authority too */
  take(step: number, wanted: ReadonlySet<string>, withRootCa: boolean): Picture {
    const picture: Record<string, unknown> = {};
    for (const [kind, { ref, facts }] of Object.entries(kinds)) {
      if (!wanted.has(kind)) continue;
      const lister = this.#informers.get<KubeObject>(ref).lister;
      const objects = ref.namespaced
        ? lister.byIndex(namespaceIndex, this.#namespace)
        : lister
            .list()
            .filter(
              (object) => kind === "nodes" || this.#clusterPaths.includes(resourcePath(ref, { name: nameOf(object) })),
            );
      const shown = objects
        .filter((object) => withRootCa || object.metadata?.name !== "kube-root-ca.crt")
        .map((object) => ({ ...this.#metaFacts(object.metadata ?? {}, step), ...facts(object) }));
      if (shown.length > 0) picture[kind] = shown;
    }
    if (wanted.has("events")) {
      const events = this.#events();
      if (events.length > 0) picture["events"] = events;
    }
    return normal(JSON.parse(this.#marked(JSON.stringify(picture))) as Picture);
  }

  #metaFacts(metadata: ObjectMeta, step: number): Facts {
    const uid = metadata.uid ?? "";
    const born = this.#births.get(uid) ?? step;
    this.#births.set(uid, born);
    return {
      name: metadata.name,
      born,
      labels: metadata.labels,
      annotations: recordedAnnotations(metadata),
      finalizers: metadata.finalizers,
      ownerReferences: metadata.ownerReferences?.map((reference) =>
        pick(reference, ["kind", "name", "controller", "blockOwnerDeletion"]),
      ),
      ...(metadata.deletionTimestamp === undefined ? {} : { deleting: true }),
    };
  }

  #events(): readonly Facts[] {
    const all = this.#informers.get<Event>(resourceRefs.events).lister.byIndex(namespaceIndex, this.#namespace);
    return all.map(({ type, reason, message, count, involvedObject }) => ({
      type,
      reason,
      kind: involvedObject.kind,
      message: message?.replaceAll(/\b[\w.-]+/g, (word) => this.#names.get(word)?.replace(/\d+>$/, ">") ?? word),
      count: count ?? 1,
    }));
  }
}

/** No object in the recording has the trigger time, which Kubernetes also writes. It has a test of its own. */
function recordedAnnotations({ annotations }: ObjectMeta): ObjectMeta["annotations"] {
  if (annotations?.[lastChangeTriggerTime] === undefined) return annotations;
  const others = Object.entries(annotations).filter(([key]) => key !== lastChangeTriggerTime);
  return others.length === 0 ? undefined : Object.fromEntries(others);
}

/** Normalizes a picture for comparison: generated names lose their numbers, and objects and events are sorted. */
export function normal(picture: Picture): Picture {
  const text = JSON.stringify(picture)
    .replaceAll(/<(pod|slice)\d+>/g, "<$1>")
    .replaceAll(/"\d{4}-\d\d-\d\dT[\d:]{8}Z"/g, '"<time>"')
    .replaceAll(JSON.stringify(rootCa), '"<ca>"');
  const result: Record<string, unknown> = {};
  for (const [kind, value] of Object.entries(JSON.parse(text, dropEmpty) as Picture)) {
    if (!Array.isArray(value)) result[kind] = value;
    else {
      const rows = kind === "events" ? summed(value as EventFacts[]) : (value as unknown[]);
      result[kind] = rows
        .map((row) => stableJson(row))
        .sort()
        .map((item) => JSON.parse(item) as unknown);
    }
  }
  return result;
}

interface EventFacts {
  readonly type: string;
  readonly reason: string;
  readonly kind: string;
  readonly message: string;
  readonly count: number | "*";
}

function summed(events: readonly EventFacts[]): readonly EventFacts[] {
  const sums = new Map<string, EventFacts>();
  for (const { count, ...rest } of events) {
    const key = stableJson(rest);
    const known = sums.get(key)?.count ?? 0;
    sums.set(key, { ...rest, count: count === "*" || known === "*" ? "*" : count + known });
  }
  return [...sums.values()];
}

/** The order of addresses is ignored, and empty collections count as absent. */
function dropEmpty(key: string, value: unknown): unknown {
  if (key === "uid") return undefined;
  if (value === null) return undefined;
  if (key !== "" && typeof value === "object" && Object.keys(value).length === 0) return undefined;
  if (Array.isArray(value) && ["endpoints", "addresses", "subsets", "ports", "conditions", "taints"].includes(key)) {
    return (value as unknown[])
      .map((item) => stableJson(item))
      .sort()
      .map((item) => JSON.parse(item) as unknown);
  }
  return value;
}
