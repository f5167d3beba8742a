import type { LabMachine } from "@triarch/lab";
import type { OperatingSystem, SystemService, Topology, Undo } from "@triarch/scenario";

export class RealSystem implements OperatingSystem {
  readonly reboot: OperatingSystem["reboot"];
  readonly shell: OperatingSystem["shell"];
  readonly #machine: LabMachine;
  readonly #topology: Topology;

  constructor(machine: LabMachine, topology: Topology, { reboot, shell }: Pick<OperatingSystem, "reboot" | "shell">) {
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

  async restart(service: SystemService): Promise<void> {
    const { firewall, runtime } = this.#topology;
    const unit = { firewall, runtime, network: "systemd-networkd" }[service];
    if (unit !== "none" && unit !== "hollow") await this.#machine.run(`systemctl restart ${unit}`);
  }
}
