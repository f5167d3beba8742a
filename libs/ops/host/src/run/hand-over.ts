// A server that leads the store hands over as soon as the machine begins to shut down, before its pods have stopped.
import { MemberAccess, openCluster } from "@triarch/cluster-api";
import { messageOf } from "@triarch/reporting";
import type { Platform } from "@triarch/platform";
import type { Logger } from "@triarch/telemetry";

export async function handOverLeadership(
  platform: Platform,
  dataDir: string,
  name: string,
  logger: Logger,
): Promise<void> {
  try {
    const access = MemberAccess.of(await openCluster({ dataDir }, { platform }));
    const { members } = await access.view();
    const own = members.find((member) => member.name === name && member.role === "leader");
    const followers = members.filter(({ role }) => role === "follower");
    const [next] = followers.sort((left, right) => (left.lag ?? 0) - (right.lag ?? 0));
    if (own === undefined || next === undefined) return;
    await access.requestAt(own.clientUrls[0] ?? "", (client) => client.moveLeader(next.id));
    logger.info({ leader: next.name }, `the machine is shutting down; ${next.name} now leads the store`);
  } catch (error) {
    logger.warn(
      { error },
      `the machine is shutting down, and the leadership could not be transferred: ${messageOf(error)}`,
    );
  }
}
