// The light back end: machines that do not boot, on the network `two-subnets`. It needs root and `ip`, and no cgroup.
// It kills no process that a test has started, so the test runner's leak check still finds those.
import { mkdtempDisposable } from "node:fs/promises";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { Lab } from "./lab.ts";
import { LightMachine, type LightShape } from "./light-machine.ts";
import { addNamespace, type NetworkNamespace } from "./namespace.ts";
import { routerScript, subnetAttachment } from "./networks.ts";

export class LightLab extends Lab<LightShape, LightMachine> {
  readonly router: NetworkNamespace;
  readonly folder: string;
  readonly #resources: AsyncDisposableStack;
  /** Also of the machines that have not finished starting. */
  readonly #machineResources: AsyncDisposableStack[] = [];

  private constructor(router: NetworkNamespace, folder: string, resources: AsyncDisposableStack) {
    super();
    this.router = router;
    this.folder = folder;
    this.#resources = resources;
    resources.defer(() => this.#removeMachines());
  }

  static async create(): Promise<LightLab> {
    await using resources = new AsyncDisposableStack();
    const { path } = resources.use(await mkdtempDisposable(join(tmpdir(), "triarch-lab-")));
    const router = await addNamespace(`${basename(path)}-router`, resources);
    await router.run(routerScript("two-subnets"));
    return new LightLab(router, path, resources.move());
  }

  async addMachine(shape: LightShape): Promise<LightMachine> {
    const { name, address } = shape;
    const resources = new AsyncDisposableStack();
    const number = this.#machineResources.push(resources);
    const identity = { name, number, attachment: subnetAttachment(this.router, address) };
    const machine = await LightMachine.start(identity, shape, { labFolder: this.folder, resources });
    this.machines.push(machine);
    return machine;
  }

  destroy(): Promise<void> {
    return this.#resources.disposeAsync();
  }

  /** All at once, so that no survivor of a cluster reacts to the loss of the others. */
  async #removeMachines(): Promise<void> {
    const removals = this.#machineResources.map((resources) => resources.disposeAsync());
    await Promise.allSettled(removals);
    await Promise.all(removals);
  }
}
