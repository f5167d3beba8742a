// The attach/detach plan against kubelets, an attacher and an operator that act in a seeded random order.
import t from "tap";
import { seededRng, type Rng } from "@triarch/base";
import { planAttachments, type Attachment, type NodeVolumes, type VolumeDemand } from "@triarch/reconcile";

const nodeNames = ["n1", "n2", "n3"];
const volumeNames = ["a", "b", "shared"];

interface Machine {
  /** The stored Node. Every write replaces the object, so its identity stands for its resourceVersion. */
  node: NodeVolumes;
  readonly mounted: Set<string>;
  isOff: boolean;
}

class World {
  demands: VolumeDemand[] = [];
  attachments: Attachment[] = [];
  mounts = 0;
  readonly machines = new Map(nodeNames.map((name) => [name, newMachine()]));
  /** The controller's cache: it has the controller's own writes, and may lack the kubelets'. */
  readonly cached = new Map([...this.machines].map(([name, { node }]) => [name, node]));

  control(isLost: () => boolean): void {
    const plan = planAttachments(this.demands, this.attachments, this.cached);
    for (const { volume, node } of plan.attach) {
      if (!isLost()) this.attachments.push({ volume, node, isAttached: false, isDeleting: false });
    }
    this.attachments = this.attachments.map((attachment) =>
      plan.detach.includes(attachment) && !isLost() ? { ...attachment, isDeleting: true } : attachment,
    );
    for (const [name, machine] of this.machines) {
      const attached = plan.report.get(name);
      if (attached === undefined || machine.node !== this.cached.get(name) || isLost()) continue;
      machine.node = { ...machine.node, attached };
      this.cached.set(name, machine.node);
    }
  }

  attacher(name: string): void {
    this.attachments = this.attachments
      .filter(({ node, isDeleting }) => node !== name || !isDeleting)
      .map((attachment) => (attachment.node === name ? { ...attachment, isAttached: true } : attachment));
  }

  /** @param isWanted a kubelet may act on a pod that has already been deleted */
  kubelet(machine: Machine, volume: string, isWanted: boolean): void {
    if (machine.isOff) return;
    const others = machine.node.inUse.filter((name) => name !== volume);
    machine.node = { ...machine.node, inUse: isWanted ? [...others, volume] : others };
    if (!isWanted) machine.mounted.delete(volume);
    else if (machine.node.attached.includes(volume)) {
      machine.mounted.add(volume);
      this.mounts += 1;
    }
  }

  violations(): string[] {
    const doubled = ["a", "b"].filter((name) => this.attachments.filter(({ volume }) => volume === name).length > 1);
    const lost = [...this.machines].flatMap(([name, { mounted }]) =>
      [...mounted].filter((volume) => !this.isAttached(name, volume)).map((volume) => `${volume} is lost on ${name}`),
    );
    return [...doubled.map((volume) => `${volume} is on two nodes`), ...lost];
  }

  isAttached(name: string, wanted: string): boolean {
    return this.attachments.some(
      ({ node, volume, isAttached, isDeleting }) => node === name && volume === wanted && isAttached && !isDeleting,
    );
  }
}

function newMachine(): Machine {
  const node = { attached: [], inUse: [], isManaged: true, isOutOfService: false };
  return { node, mounted: new Set(), isOff: false };
}

function randomStep(world: World, rng: Rng): void {
  const [name = "", volume = ""] = [nodeNames[rng.int(3)], volumeNames[rng.int(3)]];
  const machine = world.machines.get(name) ?? newMachine();
  const choice = rng.int(100);
  if (choice < 8) world.demands.push({ volume, node: name, isShared: volume === "shared" });
  else if (choice < 18) world.demands.splice(rng.int(world.demands.length), 1);
  else if (choice < 45) world.control(() => rng.int(5) === 0);
  else if (choice < 60) world.attacher(name);
  else if (choice < 70) world.cached.set(name, machine.node);
  else if (choice < 99) world.kubelet(machine, volume, rng.int(3) > 0);
  else if (name === "n3") {
    machine.isOff = true;
    machine.mounted.clear();
    machine.node = { ...machine.node, isOutOfService: true };
  }
}

t.test("a volume is never on two nodes, is never detached while mounted, and reaches its pod", async (t) => {
  const failures: string[] = [];
  let mounts = 0;
  for (let seed = 1; seed <= 300; seed++) {
    const [world, rng] = [new World(), seededRng(seed)];
    for (let step = 0; step < 400; step++) {
      randomStep(world, rng);
      failures.push(...world.violations().map((violation) => `seed ${seed}, step ${step}: ${violation}`));
    }
    mounts += world.mounts;
    world.demands = volumeNames.map((volume) => ({ volume, node: "n1", isShared: volume === "shared" }));
    for (let round = 0; round < 6; round++) {
      for (const [name, machine] of world.machines) {
        for (const volume of volumeNames) world.kubelet(machine, volume, name === "n1");
        world.cached.set(name, machine.node);
        world.attacher(name);
      }
      world.control(() => false);
    }
    const hasSettled = world.attachments.length === 3 && world.machines.get("n1")?.mounted.size === 3;
    if (!hasSettled) failures.push(`seed ${seed}: the volumes did not move to n1`);
  }
  t.same(failures.slice(0, 5), []);
  t.ok(mounts > 1_000, "the random steps mount volumes");
});

t.test("only a shared volume is attached twice, and only to managed nodes", async (t) => {
  const { node } = newMachine();
  const nodes = new Map([
    ["n1", node],
    ["n2", node],
    ["n3", { ...node, isManaged: false }],
  ]);
  const targets = (isShared: boolean): string[][] => {
    const demands = ["n3", "n2", "n2", "n1", "missing"].map((name) => ({ volume: "v", node: name, isShared }));
    const { attach, blocked } = planAttachments(demands, [], nodes);
    return [attach, blocked].map((list) => list.map((demand) => demand.node));
  };
  t.same(targets(false), [["n2"], ["n1"]]);
  t.same(targets(true), [["n2", "n1"], []]);
});
