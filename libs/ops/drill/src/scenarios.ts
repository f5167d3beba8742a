// The drills, in the order in which `drill run all` runs them.
import type { ServerEndpoint } from "@triarch/plans";
import type { Fault } from "@triarch/supervisor";
import { caRotation } from "./ca-rotation.ts";
import { clockSkew } from "./clock-skew.ts";
import { diskStall } from "./disk-stall.ts";
import { machineLoss } from "./machine-loss.ts";
import { apiTraffic, peerTraffic } from "./network-faults.ts";
import { overload } from "./overload/overload.ts";
import type { Drill, ElectedComponent, Scenario, Target } from "./scenario.ts";
import { serverLoss } from "./server-loss.ts";
import { volumeLoss } from "./volume-loss.ts";
import { workerReplace } from "./worker-replace.ts";
import { zoneLoss } from "./zone-loss.ts";

const kill: Fault = { kind: "kill" };
const hang: Fault = { kind: "hang" };
const apiServer = ({ name }: ServerEndpoint): Target => ({ component: "apiserver", owner: name });

export const scenarios: readonly Scenario[] = [
  {
    name: "leader-kill",
    description: "kill the Raft leader",
    needs: ["three servers"],
    run: (drill) => depose(drill, kill),
  },
  {
    name: "leader-hang",
    description: "freeze the Raft leader",
    needs: ["three servers"],
    run: (drill) => depose(drill, hang),
  },
  {
    name: "leader-partition",
    description: "cut the leader off from its peers; clients still reach it",
    needs: ["three servers", "iptables"],
    run: (drill) => depose(drill, peerTraffic(drill.leader, drill.servers, 1)),
  },
  {
    name: "leader-partition-one-way",
    description: "let the leader send to its peers, but not receive",
    needs: ["three servers", "iptables"],
    run: (drill) => depose(drill, { ...peerTraffic(drill.leader, drill.servers, 1), remotePorts: [] }),
  },
  {
    name: "follower-kill",
    description: "kill a follower",
    needs: ["three servers"],
    run: (drill) => drill.inject(apiServer(drill.follower), kill),
  },
  {
    name: "follower-hang",
    description: "freeze a follower",
    needs: ["three servers"],
    run: (drill) => drill.inject(apiServer(drill.follower), hang),
  },
  {
    name: "quorum-loss",
    description: "kill all followers; the leader must acknowledge no write",
    needs: ["three servers"],
    outage: true,
    run: (drill) =>
      killAll(
        drill,
        drill.servers.filter((server) => server !== drill.leader),
      ),
  },
  {
    name: "rolling-restart",
    description: "restart each API server gracefully in turn",
    needs: ["three servers"],
    seamless: true,
    run: async (drill) => {
      for (const server of drill.servers) {
        await drill.inject(apiServer(server), { kind: "stop" });
        await drill.heal();
      }
    },
  },
  {
    name: "disk-full",
    description: "fail a follower's disk writes with ENOSPC",
    needs: ["three servers", "strace"],
    run: (drill) => drill.inject(apiServer(drill.follower), { kind: "disk-full" }),
  },
  {
    name: "disk-slow",
    description: "delay each sync of the leader by 200 ms; it must hand over",
    needs: ["three servers", "strace"],
    run: (drill) => depose(drill, { kind: "disk-slow" }),
  },
  diskStall,
  {
    name: "packet-loss",
    description: "drop 10% of the packets between the leader and its peers",
    needs: ["three servers", "iptables"],
    run: (drill) => drill.inject(apiServer(drill.leader), peerTraffic(drill.leader, drill.servers, 0.1)),
  },
  {
    name: "scheduler-kill",
    description: "kill the leading scheduler",
    needs: ["three servers"],
    run: (drill) => killHolder(drill, "scheduler"),
  },
  {
    name: "controller-manager-kill",
    description: "kill the leading controller manager",
    needs: ["three servers"],
    run: (drill) => killHolder(drill, "controller-manager"),
  },
  serverLoss,
  zoneLoss,
  clockSkew,
  {
    name: "worker-kill",
    description: "kill a kubelet; the drill's pods must move",
    needs: ["two nodes"],
    run: (drill) => loseWorker(drill, kill),
  },
  {
    name: "worker-partition",
    description: "cut a kubelet off from the servers; the drill's pods must move",
    needs: ["two nodes", "iptables"],
    run: (drill) => loseWorker(drill, apiTraffic(drill.servers)),
  },
  workerReplace,
  machineLoss,
  volumeLoss,
  {
    name: "control-plane-outage",
    description: "kill all API servers; pods and Services must keep working",
    needs: [],
    outage: true,
    run: (drill) => killAll(drill, drill.servers),
  },
  {
    name: "member-replace",
    description: "delete a follower's data and rebuild it under a new member id",
    needs: ["three servers"],
    run: (drill) => drill.replaceMember(drill.follower.name),
  },
  caRotation,
  overload,
];

async function depose(drill: Drill, fault: Fault): Promise<void> {
  await drill.inject(apiServer(drill.leader), fault);
  await drill.awaitNewLeader();
}

async function killAll(drill: Drill, servers: readonly ServerEndpoint[]): Promise<void> {
  for (const server of servers) await drill.inject(apiServer(server), kill);
}

async function killHolder(drill: Drill, component: ElectedComponent): Promise<void> {
  await drill.inject({ component, owner: await drill.holderOf(component) }, kill);
}

async function loseWorker(drill: Drill, fault: Fault): Promise<void> {
  const node = await drill.busyNode();
  await drill.inject({ component: "kubelet", owner: node }, fault);
  await drill.awaitPodsMovedFrom(node);
}
