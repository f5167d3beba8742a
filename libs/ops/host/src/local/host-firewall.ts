// The agents of a local cluster reach its servers through the bridge, so the machine's firewall has a say.
import { once } from "node:events";
import { advertisedApiPort, namespaceName, networks, type ClusterSpec } from "@triarch/host-files";
import { tryCommand } from "@triarch/machine";
import { OperationError } from "@triarch/reporting";
import type { Platform } from "@triarch/platform";

const probeTimeoutMs = 3_000;
/** Exits with 2 if the connection is rejected or dropped. */
const probe = `const socket = require("node:net").connect(Number(process.argv[2]), process.argv[1], () => process.exit(0));
socket.on("error", () => process.exit(2)).setTimeout(${probeTimeoutMs}, () => process.exit(2));`;

/**
 * firewalld has an nftables table of its own, which rejects what iptables has accepted. The change is not permanent. It
 * fails where firewalld does not run, and `requireAgentsReachServers` shows whether that matters.
 */
export async function trustInFirewalld(platform: Platform, bridge: string, isTrusted: boolean): Promise<void> {
  const change = `--${isTrusted ? "change" : "remove"}-interface=${bridge}`;
  await tryCommand("firewall-cmd", ["--zone=trusted", change], { timeoutMs: 15_000, platform });
}

/** Call it before the servers start. @throws OperationError if a firewall is in the way */
export async function requireAgentsReachServers(platform: Platform, spec: ClusterSpec, bridge: string): Promise<void> {
  const [worker, address] = [spec.workers[0], spec.masters[0]?.advertiseIp];
  if (worker === undefined || address === undefined) return;
  const server = platform.network.createServer({}, (socket) => socket.destroy());
  await once(server.listen(advertisedApiPort, address), "listening");
  const enter = ["netns", "exec", namespaceName(spec.clusterId, worker.name)];
  const command = [...enter, process.execPath, "-e", probe, address, String(advertisedApiPort)];
  const { exitCode } = await tryCommand("ip", command, { platform });
  await once(server.close(), "close");
  if (exitCode !== 2) return;
  const problem = `this machine's firewall blocks the agents' connections to ${address}:${advertisedApiPort}, on the bridge ${bridge}`;
  throw new OperationError("hostCheckFailed", problem, {
    remedy: `allow incoming and forwarded traffic from ${networks.nodePrefix}.0/24 (\`nft list ruleset\` shows the rules), or use --runtime hollow with another --data-dir`,
  });
}
