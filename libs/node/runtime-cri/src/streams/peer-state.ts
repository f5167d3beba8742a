// Asks the kernel about the other end of a local TCP connection, as `ss` does: see sock_diag(7). It takes microseconds,
// whereas /proc/net/tcp takes so long to read that its content can be outdated.
import { readSync, writeSync } from "node:fs";
import type { Socket } from "node:net";
import ipaddr from "ipaddr.js";

/** Of sys/socket.h, linux/netlink.h and linux/sock_diag.h. */
const families = { IPv4: 2, IPv6: 10, netlink: 16 } as const;
const nonBlockingDatagrams = 0x2 | 0x800 | 0x8_0000; // and closed on exec
const sockDiag = 4;
const byFamily = 20;
const isRequest = 1;
const tcp = 6;
/** FIN_WAIT1: it has closed, and its FIN may be waiting behind data. */
const closedState = 4;
const signatures = { socket: { arguments: ["i32", "i32", "i32"], return: "i32" } } as const;

const response = Buffer.alloc(1024);
let descriptor: number | undefined;

/** @returns a synchronous check whether the other end is known to have closed, with the close still on its way */
export function peerClosedCheck(socket: Socket): () => boolean {
  const request = requestFor(socket);
  return () => {
    try {
      descriptor ??= openSockDiag();
      writeSync(descriptor, request);
      readSync(descriptor, response);
    } catch {
      return false;
    }
    // Any other type of message says that there is no such socket.
    return response.readUInt16LE(4) === byFamily && response.readUInt8(17) === closedState;
  };
}

function openSockDiag(): number {
  const { functions } = process.getBuiltinModule("node:ffi").dlopen(null, signatures);
  return functions.socket(families.netlink, nonBlockingDatagrams, sockDiag);
}

/** `nlmsghdr` and `inet_diag_req_v2`, on a little-endian machine. The peer's socket has our ends swapped. */
function requestFor({ remoteAddress = "::", localAddress = "::", remotePort = 0, localPort = 0 }: Socket): Buffer {
  const [source, destination] = [ipaddr.process(remoteAddress), ipaddr.process(localAddress)];
  const request = Buffer.alloc(72);
  request.writeUInt32LE(request.length, 0);
  request.writeUInt16LE(byFamily, 4);
  request.writeUInt16LE(isRequest, 6);
  request.set([source.kind() === "ipv4" ? families.IPv4 : families.IPv6, tcp], 16);
  request.writeUInt16BE(remotePort, 24);
  request.writeUInt16BE(localPort, 26);
  request.set(source.toByteArray(), 28);
  request.set(destination.toByteArray(), 44);
  return request.fill(0xff, 64); // no cookie
}
