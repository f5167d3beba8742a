// Resets TCP connections whose conntrack entries have been deleted, also those of clients that only wait for a response.
//
// A reset needs the connection's sequence number, which only the client knows. So this host sends the client a SYN in the
// server's name. The client responds with an ACK, and this kernel responds to that with the right reset (RFC 9293 §3.5.1).
import { knock } from "@triarch/net";
import type { Platform } from "@triarch/platform";
import { familyOf, hostCidr } from "@triarch/packet-rules";
import type { Connection } from "./conntrack.ts";
import type { ProxyContext } from "./context.ts";

/** For each call. Further connections are reset when their client next sends. */
const resetsMax = 1_000;
const resetMs = 200;

/** @param apply writes a section of rules that no other call is using */
export async function resetTcp(
  platform: Platform,
  all: readonly Connection[],
  apply: (section: Parameters<ProxyContext["applySection"]>[2]) => Promise<void>,
): Promise<void> {
  const connections = all.slice(0, resetsMax);
  if (connections.length === 0) return;
  try {
    await apply({ nat: { chains: [], rules: connections.map(impersonation) } });
    await Promise.all(
      connections.map(({ client }) => knock(platform, { host: client.ip, port: client.port }, resetMs)),
    );
  } finally {
    await apply({});
  }
}

function impersonation({ client, server }: Connection): string {
  const source = familyOf(server.ip) === "IPv6" ? `[${server.ip}]` : server.ip;
  const match = `-d ${hostCidr(client.ip)} -p tcp -m tcp --dport ${client.port} -m addrtype --src-type LOCAL`;
  return `-A TRIARCH-POSTROUTING ${match} -j SNAT --to-source ${source}:${server.port}`;
}
