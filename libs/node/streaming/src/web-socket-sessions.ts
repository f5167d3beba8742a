// Commands and forwarded ports over a WebSocket's channels.
import { finished } from "node:stream/promises";
import type { WebSocket } from "ws";
import { ChannelSocket } from "./channel-socket.ts";
import { runCommand } from "./command-session.ts";
import { forward } from "./forwarding.ts";
import type { SessionParts } from "./spdy-sessions.ts";
import type { CommandRequest, PortRequest } from "./streaming-target.ts";

const channels = { stdin: 0, stdout: 1, stderr: 2, error: 3, resize: 4 } as const;

export async function webSocketCommand(
  { target, signal, watch }: SessionParts,
  socket: WebSocket,
  request: CommandRequest,
  protocol: string,
): Promise<void> {
  const all = new ChannelSocket(socket, protocol, () => watch.moved());
  watch.pingWith(() => all.ping());
  const wanted = <T>(isWanted: boolean, number: number, use: (number: number) => T): T | undefined =>
    isWanted ? use(number) : undefined;
  const open = (number: number) => all.channel(number);
  const streams = {
    stdin: wanted(request.stdin, channels.stdin, open),
    stdout: wanted(request.stdout, channels.stdout, open),
    stderr: wanted(request.stderr, channels.stderr, open),
    error: open(channels.error),
    resize: wanted(request.tty, channels.resize, open),
  };
  all.announce(request.stdout ? channels.stdout : request.stderr ? channels.stderr : channels.error);
  await runCommand(target, request, streams, { protocol, signal });
  socket.close(1000);
}

/** Each port has a data channel and an error channel. Both start with the port number in little-endian order. */
export async function webSocketPorts(
  parts: SessionParts,
  socket: WebSocket,
  pod: Omit<PortRequest, "port">,
  { ports, protocol }: { readonly ports: readonly number[]; readonly protocol: string },
): Promise<void> {
  const all = new ChannelSocket(socket, protocol, () => parts.watch.moved());
  parts.watch.pingWith(() => all.ping());
  const forwarded = ports.map(async (port, i) => {
    const ends = { data: all.portChannel(2 * i), error: all.channel(2 * i + 1) };
    for (const end of [ends.data, ends.error]) end.write(Buffer.of(port & 0xff, port >> 8));
    await forward(parts, { ...pod, port }, ends);
    await Promise.allSettled([ends.data, ends.error].map((end) => finished(end, { readable: false })));
  });
  await Promise.all(forwarded);
  socket.close(1000);
}
