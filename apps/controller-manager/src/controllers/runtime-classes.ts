// Creates a RuntimeClass for each handler that a node's runtime has, such as `nvidia`. A node only reports the name: the
// class has that name and handler, and nothing else. No class is ever changed or deleted.
import { discoveredClassLabel, dns1123Label, type Node, type RuntimeClass } from "@triarch/apimachinery";
import { resourceRefs } from "@triarch/client";
import { queueController, type Controller, type ControllerContext } from "../controller.ts";

/** The default of Docker and containerd, which needs no class. */
const defaultHandler = "runc";
/** Further handlers get no class, so a node cannot fill the store. */
const handlersPerNodeMax = 16;
const createdClassesMax = 64;
/** A class's handler cannot be changed, so an administrator has this long to replace a class after deleting it. */
const replacementGraceMs = 300_000;

export function runtimeClassController(context: ControllerContext): Controller {
  const { client, informers, clock, logger } = context;
  const nodes = informers.get<Node>(resourceRefs.nodes);
  const classes = informers.get<RuntimeClass>(resourceRefs.runtimeClasses);
  /** For the classes that were deleted within the grace period. */
  const notBeforeMs = new Map<string, number>();

  async function reconcile(name: string): Promise<number | undefined> {
    const leftMs = (notBeforeMs.get(name) ?? -Infinity) - clock.monotonicMs();
    if (leftMs > 0) return leftMs;
    notBeforeMs.delete(name);
    if (classes.lister.get(name) !== undefined) return undefined;
    if (!nodes.lister.list().some((node) => handlersOf(node).includes(name))) return undefined;
    // The cache may lack the classes that were just created.
    const created = await client.list<RuntimeClass>(resourceRefs.runtimeClasses, {
      labelSelector: discoveredClassLabel,
    });
    if (created.items.length >= createdClassesMax) {
      logger.warn({ handler: name }, `${createdClassesMax} RuntimeClasses were discovered already; create it yourself`);
      return undefined;
    }
    const wanted: RuntimeClass = { metadata: { name, labels: { [discoveredClassLabel]: "true" } }, handler: name };
    await client.create(resourceRefs.runtimeClasses, wanted);
    return undefined;
  }

  const controller = queueController(context, "runtime-class-publisher", { concurrency: 1, reconcile });
  nodes.onChange((event) => {
    if (event.type === "deleted") return;
    const known = event.type === "updated" ? handlersOf(event.previous) : [];
    for (const name of handlersOf(event.object)) if (!known.includes(name)) controller.queue.add(name);
  });
  classes.onChange(({ type, object }) => {
    if (type !== "deleted") return;
    const name = object.metadata?.name ?? "";
    notBeforeMs.set(name, clock.monotonicMs() + replacementGraceMs);
    controller.queue.add(name);
  });
  return controller;
}

function handlersOf({ status }: Node): readonly string[] {
  return (status?.runtimeHandlers ?? [])
    .map(({ name = "" }) => name)
    .filter((name) => name !== "" && name !== defaultHandler && dns1123Label(name).length === 0)
    .slice(0, handlersPerNodeMax);
}
