// Sends Ethernet frames through the C library, because Node has no packet sockets. It needs Linux and CAP_NET_RAW.
// `node:ffi` is experimental, so it is loaded at the first frame: a Node without it still runs the importing program.
import type { DynamicLibraryResult } from "node:ffi";
import { endianness } from "node:os";
import { getSystemErrorName } from "node:util";
import { isMainThread } from "node:worker_threads";

export interface EthernetFrame {
  readonly etherType: number;
  readonly destination: Buffer;
  /** What follows the Ethernet header. */
  readonly payload: Buffer;
}

export interface Packets {
  /** @throws Error whose `code` is the system's, such as ENETDOWN, or ENOSYS if the C library cannot be called */
  send(device: string, frame: EthernetFrame): void;
}

export const systemPackets: Packets = { send };

const packetFamily = 17;
/** SOCK_DGRAM, for which the kernel adds the Ethernet header, with SOCK_NONBLOCK and SOCK_CLOEXEC. */
const socketType = 0x2 | 0x800 | 0x80000;

const signatures = {
  socket: { arguments: ["i32", "i32", "i32"], return: "i32" },
  sendto: { arguments: ["i32", "pointer", "u64", "i32", "pointer", "u32"], return: "i64" },
  close: { arguments: ["i32"], return: "i32" },
  if_nametoindex: { arguments: ["string"], return: "u32" },
  __errno_location: { arguments: [], return: "pointer" },
} as const;

interface Libc {
  readonly library: DynamicLibraryResult<typeof signatures>;
  errno(): number;
}

let libc: Libc | undefined;
/** Stays open, because closing a packet socket blocks. With protocol 0 it receives nothing. */
let descriptor: number | undefined;

function send(device: string, frame: EthernetFrame): void {
  const loaded = (libc ??= loadLibc());
  const { functions } = loaded.library;
  const checked = (result: number): number => {
    if (result >= 0) return result;
    const code = getSystemErrorName(-loaded.errno());
    throw Object.assign(new Error(`${code}: cannot send on ${device}`), { code });
  };
  if (descriptor === undefined) {
    const opened = (descriptor = checked(functions.socket(packetFamily, socketType, 0)));
    // The supervisor restarts threads, and their descriptors belong to its process.
    if (!isMainThread) process.once("exit", () => functions.close(opened));
  }
  const target = linkAddress(functions.if_nametoindex(device), frame);
  const sent = functions.sendto(descriptor, frame.payload, BigInt(frame.payload.length), 0, target, target.length);
  checked(Number(sent));
}

function loadLibc(): Libc {
  try {
    // The result is undefined if the module is missing or disabled.
    const { dlopen, getInt32 } = process.getBuiltinModule("node:ffi");
    const library = dlopen(null, signatures);
    return { library, errno: () => getInt32(library.functions.__errno_location()) };
  } catch (cause) {
    throw Object.assign(new Error("ENOSYS: node:ffi is unavailable", { cause }), { code: "ENOSYS" });
  }
}

/** A `struct sockaddr_ll`. */
function linkAddress(interfaceIndex: number, { etherType, destination }: EthernetFrame): Buffer {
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
