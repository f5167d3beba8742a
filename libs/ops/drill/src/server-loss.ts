// The scenario `server-loss`, and the parts of a server that its fault affects.
import { networkInterfaces } from "node:os";
import { isLoopback } from "@triarch/host-files";
import { addressOf, type ServerEndpoint } from "@triarch/plans";
import type { Drill, Scenario } from "./scenario.ts";

/** An unreachable host cannot be told to heal, so it does that by itself after this time, or after `--hold`. */
export const serverLossMsMin = 12_000;

export const serverLoss: Scenario = {
  name: "server-loss",
  description: "freeze every process of one server and cut its link; the others must take over its roles",
  needs: ["three servers", "iptables"],
  losesServers: true,
  run: async (drill) => {
    const server = await busiestServer(drill);
    await drill.loseServer(server);
    if (server === drill.leader) await drill.awaitNewLeader();
  },
};

/** Whether losing the server would cut this process off too. Servers on loopback addresses keep their link. */
export function isThisMachine({ apiUrl }: ServerEndpoint): boolean {
  return isOwnAddress(addressOf(apiUrl));
}

export function isOwnAddress(ip: string): boolean {
  const own = Object.values(networkInterfaces()).flatMap((addresses = []) => addresses.map(({ address }) => address));
  return !isLoopback(ip) && own.includes(ip);
}

/** The holder of the virtual IP, else the server of the leading scheduler, else the Raft leader. */
async function busiestServer(drill: Drill): Promise<ServerEndpoint> {
  const candidates = [await drill.virtualIpHolder(), await drill.serverOf("scheduler"), drill.leader];
  return candidates.find((server) => server !== undefined && !isThisMachine(server)) ?? drill.follower;
}
