import type { SystemdMachine } from "@triarch/lab";
import type { OperatingSystem, SystemService, Topology, Undo } from "@triarch/scenario";

/** Not every machine has nft, and it does not reach the legacy tables. A restore of an empty table deletes its chains. */
const flushRules = `for tool in iptables ip6tables; do
  empty=$($tool-save | sed -nE '/^(\\*|COMMIT)/p; s/^(:[A-Z]+) (ACCEPT|DROP) .*/\\1 ACCEPT [0:0]/p')
  echo "$empty" | $tool-restore
done
if command -v nft; then nft flush ruleset; fi`;

export class RealSystem implements OperatingSystem {
  readonly reboot: OperatingSystem["reboot"];
  readonly shell: OperatingSystem["shell"];
  readonly #machine: SystemdMachine;
  readonly #topology: Topology;

  constructor(
    machine: SystemdMachine,
    topology: Topology,
    { reboot, shell }: Pick<OperatingSystem, "reboot" | "shell">,
  ) {
    this.#machine = machine;
    this.#topology = topology;
    this.reboot = reboot;
    this.shell = shell;
  }

  async removeAddress(): Promise<Undo> {
    const isVpn = this.#topology.network === "vpn";
    await this.#machine.run(isVpn ? "systemctl stop vpn" : "networkctl down eth0");
    return async () => {
      await this.#machine.run(isVpn ? "systemctl start vpn" : "networkctl up eth0");
    };
  }

  async reloadFirewall(): Promise<void> {
    await this.#machine.run(flushRules);
    await this.restart("firewall");
  }

  async restart(service: SystemService): Promise<void> {
    const { firewall, runtime } = this.#topology;
    const unit = { firewall, runtime, network: "systemd-networkd" }[service];
    if (unit !== "none" && unit !== "hollow") await this.#machine.run(`systemctl restart ${unit}`);
  }
}
