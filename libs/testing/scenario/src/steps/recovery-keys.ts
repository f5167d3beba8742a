// The guide's procedure for a recovery key that is exposed. `checks/retired-keys.ts` tries the former keys afterwards.
import { assertDefined } from "@triarch/base";
import { scheduleCommand } from "../site/backups.ts";
import type { Host } from "../site/host.ts";
import type { Site } from "../site/site.ts";
import { command } from "./step-kind.ts";

export const recoveryKeys = {
  "replace-recovery-key": command({
    // `keep`: the servers hold the private halves. `schedule`: when the operator names the key file in the policy.
    choices: { keep: [false, true], schedule: ["never", "before", "after", "both"] },
    uses: ["backups"],
    weight: 2,
    async run({ keep, schedule }, { site, operate, isRepeated }) {
      const { server, model } = site;
      const former = model.keys.get("recovery");
      const keepFlag = keep ? ["--keep"] : [];
      model.keyReplacedInRound = model.checkpoints.length;
      // The first attempt may have replaced the key before it failed.
      if (former !== undefined && !isRepeated) {
        await server.machine.write("former.key", former);
        if (keep) await server.triarch("recovery-key", "export", "former.key", "--keep");
        if (schedule === "before" || schedule === "both") await scheduleWith(site, server, former);
      }
      const file = site.newName("recovery-key");
      await operate(server, "recovery-key", "export", file, "--new", ...keepFlag);
      const current = await server.machine.read(file);
      model.keys.set("recovery", current);
      if (former !== undefined) model.retiredKeys.push(former);
      // A repeated step also settles a schedule that failed in its first attempt.
      if (schedule !== "never" && (schedule !== "before" || isRepeated)) await scheduleWith(site, server, current);
    },
  }),
};

/** The schedule's own key stays a recipient, so that it opens the backups of every round. */
async function scheduleWith(site: Site, server: Host, recoveryKey: string): Promise<void> {
  const policy = { ...site.model.policy, encrypted: true };
  const args = await scheduleCommand(site, server, policy);
  const own = assertDefined(site.model.keys.get("schedule"), "an encrypted schedule has a key");
  await server.machine.write("both.key", own + recoveryKey);
  await server.triarch(...args.filter((arg) => !arg.startsWith("--key-file=")), "--key-file=both.key");
  site.model.policy = policy;
}
