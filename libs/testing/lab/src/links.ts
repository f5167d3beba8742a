// The cables between one machine and its router.
import { macAddressOf, type Attachment } from "./networks.ts";

interface Cable {
  /** The machine's interface. */
  readonly link: string;
  /** The router's. */
  readonly port: string;
  readonly bridge: string;
}

export class Links {
  readonly #attachment: Attachment;
  readonly #machineNumber: number;

  constructor(attachment: Attachment, machineNumber: number) {
    this.#attachment = attachment;
    this.#machineNumber = machineNumber;
  }

  /** They have a carrier, and reach nothing yet. @param namespace the machine's, by its name or by a process id */
  create(namespace: string): Promise<void> {
    return this.#each(({ link, port }) => {
      const peer = `name ${link} address ${macAddressOf(this.#machineNumber, link)} netns ${namespace}`;
      return `ip link add name ${port} up type veth peer ${peer}`;
    });
  }

  /** The kernel may have removed them with the machine's namespace. */
  remove(): Promise<void> {
    return this.#each(({ port }) => `ip link delete dev ${port} || ! ip link show dev ${port}`);
  }

  connect(): Promise<void> {
    const { portScript } = this.#attachment;
    return this.#each(
      ({ port, bridge }) => `ip link set dev ${port} master ${bridge} up
        ${portScript({ port, bridge })}`,
    );
  }

  /** Without a carrier, systemd-networkd removes the machine's addresses and routes. */
  disconnect({ keepsCarrier }: { readonly keepsCarrier: boolean }): Promise<void> {
    return this.#each(({ port }) => `ip link set dev ${port} nomaster ${keepsCarrier ? "up" : "down"}`);
  }

  async #each(commandOf: (cable: Cable) => string): Promise<void> {
    const { router, bridges } = this.#attachment;
    const commands = Object.entries(bridges).map(([link, bridge]) =>
      commandOf({ link, bridge, port: `m${this.#machineNumber}-${link}` }),
    );
    await router.run(commands.join("\n"));
  }
}
