// Keeps the list of running guards, which every guard watches in place of all the others' Leases.
import { guardNamespace, rosterName, type ConfigMap, type Lease, type Node } from "@triarch/apimachinery";
import { namespaceIndex, objectKey, resourceRefs } from "@triarch/client";
import { guardRecordOf, planRoster, rosterOf, withRoster } from "@triarch/failover";
import { nameOf } from "@triarch/reconcile";
import { queueController, type Controller, type ControllerContext } from "../controller.ts";
import { addressOf } from "./node-silence.ts";

const key = `${guardNamespace}/${rosterName}`;
/** After an outage every run changes, and each write goes to every node. */
const pauseMsPerWitness = 2;

export function witnessRosterController(context: ControllerContext): Controller {
  const { client, informers, clock } = context;
  const leases = informers.get<Lease>(resourceRefs.leases);
  const nodes = informers.get<Node>(resourceRefs.nodes);
  const rosters = informers.named<ConfigMap>(resourceRefs.configMaps, rosterName);
  let pausedUntilMs = -Infinity;

  async function reconcile(): Promise<number | void> {
    if (clock.monotonicMs() < pausedUntilMs) return pausedUntilMs - clock.monotonicMs();
    const stored = rosters.lister.get(key);
    const current = rosterOf(stored);
    // Its generations would begin again, so it needs a new uid.
    if (stored !== undefined && current === undefined)
      return client.delete(resourceRefs.configMaps, { namespace: guardNamespace, name: rosterName });
    const records = leases.lister
      .byIndex(namespaceIndex, guardNamespace)
      .flatMap((lease) => guardRecordOf(lease) ?? []);
    if (current === undefined && records.length === 0) return;
    const content = planRoster(
      current,
      records,
      new Map(nodes.lister.list().map((node) => [nameOf(node), addressOf(node)])),
      { isGated: context.options.nodeFailoverMs !== undefined },
    );
    if (content === undefined) return;
    const next = withRoster(stored ?? { metadata: { namespace: guardNamespace, name: rosterName } }, content);
    await (stored === undefined
      ? client.create(resourceRefs.configMaps, next)
      : client.update(resourceRefs.configMaps, next));
    pausedUntilMs = clock.monotonicMs() + pauseMsPerWitness * content.witnesses.length;
  }

  const controller = queueController(context, "witness-roster", { concurrency: 1, reconcile });
  const enqueue = (): void => controller.queue.add(key);
  const factsOf = (lease: Lease): string => {
    const { run, port, verdict } = guardRecordOf(lease) ?? {};
    return `${run} ${port} ${verdict?.kind}`;
  };
  leases.onChange((event) => {
    if (event.object.metadata?.namespace !== guardNamespace) return;
    if (event.type !== "updated" || factsOf(event.object) !== factsOf(event.previous)) enqueue();
  });
  nodes.onChange((event) => {
    if (event.type !== "updated" || addressOf(event.object) !== addressOf(event.previous)) enqueue();
  });
  rosters.onChange(({ object }) => objectKey(object) === key && enqueue());
  return controller;
}
