import { privateRange, type Firewall } from "@triarch/lab";
import { blockWith, fromGuide } from "../docs/install-guide.ts";
import type { LabHost } from "./lab-host.ts";

/** With the commands of docs/guides/firewalls.md. */
export async function openFirewall(host: LabHost, firewall: Firewall): Promise<void> {
  if (firewall === "none") return;
  const commands = firewall === "ufw" ? fromGuide("ufw allow from HOSTS_SUBNET") : blockWith("firewall-cmd");
  await host.run(commands.replace("HOSTS_SUBNET", privateRange));
}
