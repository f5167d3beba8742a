// What a running script has: its machines, its variables and its commands in the background.
import { Cloud } from "../site/cloud.ts";
import { Host } from "../site/host.ts";
import type { Site } from "../site/site.ts";
import { together } from "../together.ts";
import { expect } from "../violation.ts";
import { Writer } from "../workload/writer.ts";
import type { Undo } from "../world.ts";

export class Stage {
  readonly site: Site;
  readonly cloud: Cloud;
  readonly writer: Writer;
  /** The environment of each command. A machine's name stands for its address. */
  readonly variables: Map<string, string>;
  /** By the name of a machine, or "bucket". */
  readonly faults = new Map<string, Undo>();
  readonly #machines = new Map<string, Host>();
  readonly #background: Promise<void>[] = [];

  constructor(site: Site) {
    const { virtualIp, bucket } = site.world;
    this.site = site;
    this.cloud = new Cloud(site);
    this.writer = new Writer(site);
    this.variables = new Map(Object.entries({ VIP: virtualIp, BUCKET: bucket.url, S3: bucket.flags.join(" ") }));
  }

  /** Boots the machine unless it exists. One whose name begins with "a" is for an agent. */
  async machine(name: string): Promise<Host> {
    const known = this.#machines.get(name);
    if (known !== undefined) return known;
    const machine = await this.site.world.addMachine(name, this.site.model.version, "real");
    const host = new Host(machine, name.startsWith("a") ? "agent" : "server", this.site);
    this.#machines.set(name, host);
    this.variables.set(name, machine.address);
    return host;
  }

  /** @param names of machines, of a pool's nodes, or of variables that hold such names */
  hosts(names: readonly string[]): Host[] {
    const namesIn = (name: string): string[] =>
      this.#machines.has(name) ? [name] : (this.variables.get(name)?.split(/\s+/) ?? [name]);
    return names.flatMap(namesIn).map((name) => {
      const host = this.#machines.get(name) ?? this.cloud.machines.get(name);
      expect(host !== undefined, `there is no machine "${name}"; add it with \`boot\`, \`init\` or \`join\``);
      return host;
    });
  }

  inBackground(command: Promise<void>): void {
    // `wait` reports its failure.
    command.catch(() => undefined);
    this.#background.push(command);
  }

  wait(): Promise<void> {
    return together(this.#background.splice(0));
  }
}
