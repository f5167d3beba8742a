import {
  holdingOf,
  localPathNode,
  type Lease,
  type Node,
  type PersistentVolume,
  type PersistentVolumeClaim,
  type Pod,
  type StorageClass,
} from "@triarch/apimachinery";
import { objectKey, resourceRefs, splitKey } from "@triarch/client";
import { holderRecordOf, mayRunWith } from "@triarch/failover";
import {
  claimNamesOf,
  nameOf,
  planHoldings,
  standbySettingWarnings,
  uidOf,
  type HoldingFacts,
  type VolumeWrite,
} from "@triarch/reconcile";
import { nodeIndex, queueController, type Controller, type ControllerContext } from "../controller.ts";
import { HolderRecords } from "../failover/holder-records.ts";
import { ignore } from "../toolkit/errors.ts";
import { podTemplates } from "../toolkit/pod-templates.ts";
import { indexValue } from "../toolkit/shared-informers.ts";
import { claimReferenceOf, podsByClaim } from "./volume-directories.ts";
import { withStandbyGauges } from "./volume-standby-gauges.ts";

const { persistentVolumes: volumeRef } = resourceRefs;
/** Each choice changes the best node for the next, so one key stands for all. */
const allKey = "all";
/** For what only time changes. */
const recheckMs = 15_000;

/** Gives each local-path volume its standby, and hands it over to another node (ADR 33). */
export function volumeStandbyController(context: ControllerContext): Controller {
  const { client, informers, clock, platform } = context;
  const volumes = informers.get<PersistentVolume>(volumeRef);
  const nodes = informers.get<Node>(resourceRefs.nodes);
  const pods = informers.get<Pod>(resourceRefs.pods);
  const claims = informers.get<PersistentVolumeClaim>(resourceRefs.persistentVolumeClaims);
  const classes = informers.get<StorageClass>(resourceRefs.storageClasses);
  const local = informers.index<PersistentVolume>(volumeRef, "local-path", (volume) =>
    indexValue(localPathNode(volume) && allKey),
  );
  const [podsUsing, templateOf, records] = [
    podsByClaim(informers),
    podTemplates(informers),
    new HolderRecords(context),
  ];
  const recorder = context.recorder("local-path-provisioner");
  /** By name: the version that a write has replaced. A plan on it would see half of a step. */
  const replaced = new Map<string, string | undefined>();
  /** The warnings of the last round, so that each is recorded once. */
  let warned = new Set<string>();

  function readFacts(): HoldingFacts {
    return {
      volumes: local(allKey),
      nodes: new Map(nodes.lister.list().map((node) => [nameOf(node), node])),
      classOf: (name) => classes.lister.get(name),
      claimOf: (key) => claims.lister.get(key),
      volumeOf: (claim) => volumes.lister.get(claims.lister.get(claim)?.spec?.volumeName ?? ""),
      podsUsing,
      podsOn: (node) => pods.lister.byIndex(nodeIndex, node),
      templateOf,
      mayRunOn: (node, claim) => records.named(node).some(({ record }) => mayRunWith(record, claim)),
      lagMs: context.options.volumeStandbyMs,
      nowMs: clock.nowMs(),
      newId: () => platform.random.uuid(),
    };
  }

  async function reconcile(): Promise<number | void> {
    for (const [name, version] of replaced)
      if (volumes.lister.get(name)?.metadata?.resourceVersion !== version) replaced.delete(name);
    if (replaced.size > 0) return recheckMs;
    const facts = readFacts();
    if (facts.volumes.length === 0) return;
    const { writes, deletions } = planHoldings(facts);
    warn(facts);
    const failures: unknown[] = [];
    const note = (error: unknown): void => void failures.push(error);
    for (const list of writes) await write(list).catch(note);
    for (const { pod, isForced } of deletions) {
      const options = { preconditions: { uid: uidOf(pod) }, ...(isForced && { gracePeriodSeconds: 0 }) };
      await client
        .delete(resourceRefs.pods, splitKey(objectKey(pod)), options)
        .catch(ignore(404, 409))
        .catch(note);
    }
    if (failures.length > 0) throw failures[0];
    return recheckMs;
  }

  async function write(list: readonly VolumeWrite[]): Promise<void> {
    for (const { volume, event } of list) {
      const [former, stored] = [volume.metadata?.resourceVersion, await client.update(volumeRef, volume)];
      if (stored.metadata?.resourceVersion !== former) replaced.set(nameOf(volume), former);
      if (event !== undefined) recorder.event(claimReferenceOf(volume), event.type, event.reason, event.message);
    }
  }

  function warn(facts: HoldingFacts): void {
    const present = new Set<string>();
    for (const volume of facts.volumes) {
      for (const { type, reason, message } of standbySettingWarnings(facts, volume)) {
        const key = `${nameOf(volume)} ${message}`;
        if (!warned.has(key)) recorder.event(claimReferenceOf(volume), type, reason, message);
        present.add(key);
      }
    }
    warned = present;
  }

  const controller = queueController(context, "volume-standbys", { concurrency: 1, reconcile });
  const request = (): void => controller.queue.add(allKey);
  const requestIfUsed = (): void => void (local(allKey).length > 0 && request());
  volumes.onChange(({ object }) => localPathNode(object) !== undefined && request());
  for (const informer of [nodes, claims, classes]) informer.onChange(requestIfUsed);
  pods.onChange(({ object }) => {
    const volumeOf = (name: string) => claims.lister.get(`${object.metadata?.namespace}/${name}`)?.spec?.volumeName;
    if (claimNamesOf(object).some((name) => holdingOf(volumes.lister.get(volumeOf(name) ?? "") ?? {}))) request();
  });
  informers.get<Lease>(resourceRefs.leases).onChange(({ object }) => holderRecordOf(object) && requestIfUsed());
  return withStandbyGauges(context, controller);
}
