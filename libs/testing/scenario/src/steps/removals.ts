// What removes the object of a pod, a Node or a host while its machine may still run the pod.
import { awaitClaim } from "../site/backups.ts";
import { exemptAll, patienceSeconds, type Host } from "../site/host.ts";
import { converge } from "../site/operator.ts";
import type { Site } from "../site/site.ts";
import { expect } from "../violation.ts";
import { queueNamespace } from "../workload/queue.ts";
import { awaitWriters, type Pod } from "../workload/volume-writers.ts";
import { writersNamespace } from "../workload/writer-objects.ts";
import type { Undo } from "../world.ts";
import { takeCheckpoint } from "./identity.ts";
import { bringBack, removeServer } from "./membership.ts";
import { nodeCommands } from "./node-commands.ts";
import { restoreInPlace } from "./restores.ts";
import { accident } from "./step-kind.ts";

/** The pods of a deleted Node are collected after a minute. */
const collectionSeconds = 70;
/** `server-replace-after` of every scenario, and the removal of the old server's Node. */
const replacementSeconds = 45;
const successorSeconds = 15;
/** For a host to learn of its removal, and for its pods to end. */
const stopSeconds = 45;
/** What the machine does meanwhile. Its pods run in each state. */
const states = ["running", "stopped", "cut-off"] as const;

export const removals = {
  "delete-node": accident({
    choices: { state: states },
    uses: ["everything"],
    async run({ state }, { site }) {
      const { agent } = site;
      using _removed = agent.exempt("removed");
      const undo = await impair(agent, state);
      await site.server.api("DELETE", `/api/v1/nodes/${agent.name}`);
      await site.time.sleep(collectionSeconds);
      await undo();
      await expectNoPods(site, agent);
      await agent.stop();
      await agent.machine.write("token", await site.server.query("token", "create", "--role=agent"));
      await agent.start("--join", site.joinAddress, "--token-file=token");
    },
  }),

  "force-delete": accident({
    choices: { state: states },
    uses: ["everything"],
    async run({ state }, { site }) {
      const { agent } = site;
      using _drained = agent.exempt("drained");
      const undo = await impair(agent, state);
      const selector = `fieldSelector=spec.nodeName=${agent.name}`;
      const { items } = await site.server.api<{ items: Pod[] }>("GET", `/api/v1/pods?${selector}`);
      // Without the cordon, most successors would come back to this node.
      if (state !== "running") await cordon(site, agent, true);
      for (const { namespace, name } of items.map(({ metadata }) => metadata))
        if (namespace === writersNamespace || namespace === queueNamespace)
          await site.server.api("DELETE", `/api/v1/namespaces/${namespace}/pods/${name}?gracePeriodSeconds=0`);
      await site.time.sleep(successorSeconds);
      await undo();
      await cordon(site, agent, false);
    },
  }),

  /** triarch is stopped on a server whose machine stays on. A standby takes its place if there is one. */
  "replace-server": accident({
    choices: {},
    uses: ["everything"],
    async run(_parameters, context) {
      const { site, roles, before } = context;
      if ((before.failuresTolerated ?? 0) < 1) return site.say("skipped: no failure is tolerated");
      const target = roles.follower;
      using _removed = target.exempt("removed");
      await target.stop();
      if (before.hosts.some(({ standby }) => standby === true)) await site.time.sleep(replacementSeconds);
      else await removeServer(context, { target, server: roles.leader });
      await site.time.sleep(collectionSeconds);
      bringBack(site);
      target.launch();
      await expectNoPods(site, target);
    },
  }),

  /** The writers move or are rolled out again after the point that is then restored. */
  "restore-after": accident({
    choices: { change: ["drain", "rollout"], agent: ["running", "stopped"] },
    uses: ["everything"],
    async run({ change, agent }, context) {
      const { site, cloud, roles } = context;
      using _rolledOut = exemptAll(cloud.nodes, "rolled-out");
      const checkpoint = await takeCheckpoint(context);
      await nodeCommands[change].run({ host: "writer", seconds: successorSeconds }, context);
      await site.time.sleep(successorSeconds);
      await converge(site);
      await awaitWriters(site, cloud);
      const undo = await impair(site.agent, agent);
      await restoreInPlace(context, roles.leader, await awaitClaim(site), checkpoint);
      await site.time.sleep(successorSeconds);
      await undo();
    },
  }),
};

async function impair(host: Host, state: (typeof states)[number]): Promise<Undo> {
  if (state === "cut-off") return host.inject({ kind: "partition" });
  if (state === "stopped") await host.stop();
  return async () => host.launch();
}

function expectNoPods(site: Site, { name, machine }: Host): Promise<void> {
  return site.time.within(stopSeconds, "one writer", async () => {
    const running = (await machine.activities()).filter(({ state }) => state === "running");
    expect(running.length === 0, `${name} was removed, and still runs ${running.map(({ pod }) => pod).join(", ")}`);
  });
}

function cordon(site: Site, { name }: Host, unschedulable: boolean): Promise<unknown> {
  const patch = { spec: { unschedulable } };
  return site.time.until(patienceSeconds, () => site.server.api("PATCH", `/api/v1/nodes/${name}`, patch));
}
