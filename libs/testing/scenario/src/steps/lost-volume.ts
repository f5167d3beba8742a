// A volume's directory disappears, as when its disk does not mount, and its pod is replaced.
import { dirname } from "node:path";
import { checkLostVolumes } from "../checks/volumes.ts";
import { patienceSeconds } from "../site/host.ts";
import { giveUpVolume, refill } from "../site/lost-volumes.ts";
import { expect } from "../violation.ts";
import { fileOf, podPathOf } from "../workload/shop.ts";
import { command } from "./step-kind.ts";

const claim = "data-db-1";
/** Longer than the delay between a kubelet's attempts to start a pod. */
const waitSeconds = 12;

export const lostVolume = {
  "lose-volume": command({
    choices: { remedy: ["bring-back", "accept-empty"] },
    uses: ["machines", "objects"],
    weight: 2,
    async run({ remedy }, { site, operate }) {
      const { agent, model, time } = site;
      if (model.version === "released") return site.say("skipped: this release does not check its volumes");
      // The command of an earlier attempt may have done its work, although it failed.
      if (model.lostVolumes.has(claim)) await refill(site, claim);
      const [directory, disk] = [dirname(await fileOf(site, claim)), site.newName("disk")];
      const { metadata } = await site.server.api<{ metadata: { uid: string } }>("GET", podPathOf(claim));
      await agent.machine.copyTo(directory, agent.machine, disk);
      await agent.machine.remove(directory);
      model.lostVolumes.set(claim, { podUid: metadata.uid, isAccepted: false });
      await site.server.api("DELETE", podPathOf(claim));
      await time.sleep(waitSeconds);
      await checkLostVolumes(site);
      const problem = await time.until(patienceSeconds, async () => {
        const { problemDetails } = await site.server.status();
        const found = problemDetails.find(({ code, message }) => code === "volumeMissing" && message.includes(claim));
        expect(found !== undefined, `status does not name ${claim}`);
        return found;
      });
      if (remedy === "accept-empty") return giveUpVolume(site, problem, operate);
      await checkLostVolumes(site);
      model.lostVolumes.delete(claim);
      await agent.machine.copyTo(disk, agent.machine, directory);
    },
  }),
};
