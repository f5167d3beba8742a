// Models of the system's programs that a host with hollow kubelets runs. Any other program is not installed.
import type { Timer } from "@triarch/base";
import type { Platform } from "@triarch/platform";
import type { Computer } from "./computer.ts";
import type { Program } from "./program.ts";

export function systemTools(computer: Computer): Map<string, Program> {
  return new Map([
    ["sh", { main: (platform) => findCommand(computer, platform) }],
    ["ip", ipTool(computer)],
  ]);
}

/** `sh -c 'command -v "$1"' sh NAME` */
function findCommand({ programs }: Computer, { process }: Platform): void {
  const [, , script = "", , name = ""] = process.argv;
  if (!script.startsWith("command -v")) throw new Error(`no model of the script ${script}`);
  process.exitCode = programs.has(name) ? 0 : 127;
}

/** `ip address replace|del ADDRESS/32 dev eth0 [valid_lft SECONDS]` */
function ipTool({ stack, simulation }: Computer): Program {
  const expiries = new Map<string, Timer>();
  return {
    main({ process }) {
      const [, object, verb, route = "", ...rest] = process.argv;
      const [address = ""] = route.split("/");
      const isKnown = object === "address" && (verb === "replace" || verb === "del");
      if (!isKnown || (verb === "del" && !stack.addresses().includes(address))) {
        process.exitCode = 2;
        return;
      }
      const expiry = expiries.get(address);
      expiry?.cancel();
      if (verb === "del") return stack.removeAddress(address);
      stack.addAddress(address);
      const lifetimeMs = 1000 * Number(rest[rest.indexOf("valid_lft") + 1]);
      expiries.set(
        address,
        simulation.events.add(lifetimeMs, () => stack.removeAddress(address)),
      );
    },
  };
}
