// A server or an agent on a machine of the light lab. It is destroyed with the lab, before the machine's runtime.
import type { LightLab, LightMachine } from "@triarch/lab";
import { TestHost } from "./test-host.ts";

/** On a new machine that shares the outer machine's files. @param program default: this checkout's command */
export async function addHost(lab: LightLab, name: string, address: string, program?: string): Promise<TestHost> {
  return hostOn(await lab.addMachine({ name, address }), program);
}

export async function hostOn({ name, address, enter, resources }: LightMachine, program?: string): Promise<TestHost> {
  return resources.adopt(await TestHost.create({ name, address, program, enter }), (host) => host.destroy());
}
