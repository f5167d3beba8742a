// The cables between one machine and the router.
import type { Identity } from "./disk.ts";
import { bridgesOf, macAddressOf, portScript } from "./networks.ts";
import type { Router } from "./router.ts";

interface Cable {
  /** The machine's interface. */
  readonly link: string;
  /** The router's. */
  readonly port: string;
  readonly bridge: string;
}

export class Links {
  readonly #router: Router;
  readonly #identity: Identity;

  constructor(router: Router, identity: Identity) {
    this.#router = router;
    this.#identity = identity;
  }

  /** In the network namespace of that process. They have a carrier, and reach nothing yet. */
  create(pid: string): Promise<void> {
    return this.#each(({ link, port }) => {
      const peer = `name ${link} address ${macAddressOf(this.#identity.number, link)} netns ${pid}`;
      return `ip link add name ${port} up type veth peer ${peer}`;
    });
  }

  /** The kernel may have removed them with the machine's namespace. */
  remove(): Promise<void> {
    return this.#each(({ port }) => `ip link delete dev ${port} || ! ip link show dev ${port}`);
  }

  connect(): Promise<void> {
    const { address } = this.#identity;
    return this.#each(
      ({ port, bridge }) => `ip link set dev ${port} master ${bridge} up
        ${portScript(this.#router.network, { port, bridge, address })}`,
    );
  }

  /** Without a carrier, systemd-networkd removes the machine's addresses and routes. */
  disconnect({ keepsCarrier }: { readonly keepsCarrier: boolean }): Promise<void> {
    return this.#each(({ port }) => `ip link set dev ${port} nomaster ${keepsCarrier ? "up" : "down"}`);
  }

  async #each(commandOf: (cable: Cable) => string): Promise<void> {
    const commands = Object.entries(bridgesOf(this.#router.network)).map(([link, bridge]) =>
      commandOf({ link, bridge, port: `m${this.#identity.number}-${link}` }),
    );
    await this.#router.run(commands.join("\n"));
  }
}
