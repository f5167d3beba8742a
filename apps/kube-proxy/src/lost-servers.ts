// Ends the connections that pods have to a lost server through the API's cluster IP, so that they reconnect at once.
import type { Component } from "@triarch/client";
import type { Section } from "@triarch/iptables";
import { familyOf } from "@triarch/packet-rules";
import type { ServerAddress } from "./api-failover.ts";
import { forgetConnections } from "./conntrack.ts";
import { isPlainIp } from "./flags.ts";
import { resetTcp } from "./tcp-reset.ts";

/** For the end of a sync whose rules no longer lead to these servers. */
export async function disconnectServers(
  { platform, logger }: Component,
  servers: readonly ServerAddress[],
  serviceIp: string,
  applySection: (name: string, section: Section) => Promise<void>,
): Promise<void> {
  const family = familyOf(serviceIp);
  for (const server of servers.filter(({ ip }) => isPlainIp(ip) && familyOf(ip) === family)) {
    try {
      const connections = await forgetConnections(family, serviceIp, server);
      // It needs the next sync, so this one must not wait for it.
      resetTcp(platform, connections, (rules) => applySection(`resets ${server.ip} ${server.port}`, rules)).catch(
        (error: unknown) =>
          logger.warn({ server: server.ip, error }, "failed to reset the connections to a lost server"),
      );
      logger.info({ server: server.ip }, "deleted the connections to a lost server");
    } catch (error) {
      logger.warn({ server: server.ip, error }, "failed to delete the connections to a lost server");
    }
  }
}
