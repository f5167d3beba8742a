// Sends Ethernet frames through the C library, because Node has no packet sockets. It needs Linux and CAP_NET_RAW.
import { dlopen, getInt32, type DynamicLibraryResult } from "node:ffi";
import { endianness } from "node:os";
import { getSystemErrorName } from "node:util";
import type { Announcement } from "./announcement.ts";

const packetFamily = 17;
/** SOCK_DGRAM, for which the kernel adds the Ethernet header, with SOCK_NONBLOCK and SOCK_CLOEXEC. */
const socketType = 0x2 | 0x800 | 0x80000;

const signatures = {
  socket: { arguments: ["i32", "i32", "i32"], return: "i32" },
  sendto: { arguments: ["i32", "pointer", "u64", "i32", "pointer", "u32"], return: "i64" },
  if_nametoindex: { arguments: ["string"], return: "u32" },
  __errno_location: { arguments: [], return: "pointer" },
} as const;

let library: DynamicLibraryResult<typeof signatures> | undefined;
/** Stays open, because closing a packet socket blocks. With protocol 0 it receives nothing. */
let descriptor: number | undefined;

/** @throws Error with the name of the system's error */
export function sendFrame(device: string, frame: Announcement): void {
  library ??= dlopen(null, signatures);
  const libc = library.functions;
  const checked = (what: string, result: number): number => {
    if (result >= 0) return result;
    throw new Error(`cannot ${what}: ${getSystemErrorName(-getInt32(libc.__errno_location()))}`);
  };
  descriptor ??= checked("open a packet socket", libc.socket(packetFamily, socketType, 0));
  const target = linkAddress(libc.if_nametoindex(device), frame);
  const sent = libc.sendto(descriptor, frame.payload, BigInt(frame.payload.length), 0, target, target.length);
  checked(`send on ${device}`, Number(sent));
}

/** A `struct sockaddr_ll`. */
function linkAddress(interfaceIndex: number, { etherType, destination }: Announcement): Buffer {
  const bytes = Buffer.alloc(20);
  const fields = new DataView(bytes.buffer, bytes.byteOffset);
  const isLittleEndian = endianness() === "LE";
  fields.setUint16(0, packetFamily, isLittleEndian);
  fields.setUint16(2, etherType);
  fields.setInt32(4, interfaceIndex, isLittleEndian);
  fields.setUint8(11, destination.length);
  destination.copy(bytes, 12);
  return bytes;
}
