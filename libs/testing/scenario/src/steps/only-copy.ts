// Promise 16: the operator erases the machine that has the shop's volumes, and passes no flag for them.
import { demand } from "../violation.ts";
import { fileOf } from "../workload/shop.ts";
import { command } from "./step-kind.ts";

const claim = "data-db-0";

export const onlyCopy = {
  "erase-volume-host": command({
    choices: {},
    uses: ["everything"],
    async run(_parameters, { site }) {
      const { agent, model } = site;
      if (model.version === "released") return site.say("skipped: this release deletes them");
      const file = await fileOf(site, claim);
      const content = await agent.machine.read(file);
      using _stopped = agent.exempt("drained");
      await agent.stop();
      const args = ["down", "--data-dir=data", "--delete-data", "--yes"];
      site.say(`${agent.name}$ triarch ${args.join(" ")}`);
      const { exitCode, output } = await agent.attempt(args);
      const kept = await agent.machine.read(file).catch(() => undefined);
      demand(kept === content, "data", `the only copy of ${claim} was deleted`);
      demand(exitCode === 1 && output.includes(claim), "data", `the error does not name ${claim}: ${output}`);
      await agent.start();
    },
  }),
};
