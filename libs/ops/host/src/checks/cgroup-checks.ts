import type { Files } from "@triarch/platform";
import { advisory, check, type Check } from "./check.ts";

const root = "/sys/fs/cgroup";
/** Raspberry Pi OS boots without the memory controller. */
const remedies = {
  memory:
    "add cgroup_enable=memory to the kernel's command line (on a Raspberry Pi, /boot/firmware/cmdline.txt), and reboot",
  cpu: "boot a kernel that has it, or in a container, delegate it",
} as const;

/** A warning, because pods without limits still run. */
export async function checkCgroupControllers(files: Pick<Files, "readFile" | "existsSync">): Promise<readonly Check[]> {
  const unified = await files.readFile(`${root}/cgroup.controllers`, "utf8").catch(() => undefined);
  return Object.entries(remedies).map(([name, remedy]) => {
    const isPresent = unified?.split(/\s+/).includes(name) ?? files.existsSync(`${root}/${name}/cgroup.procs`);
    const problem = `the ${name} cgroup controller is missing, so containers with a ${name} limit do not start`;
    return advisory(check(`${name} cgroup`, isPresent, problem, remedy));
  });
}
