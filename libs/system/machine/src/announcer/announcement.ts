// The packets that announce a moved address to a subnet: a gratuitous ARP request (RFC 5227, section 2.3), or an
// unsolicited neighbor advertisement (RFC 4861, section 7.2.6).
import { isIPv6 } from "node:net";
import type { EthernetFrame } from "@triarch/platform";
import ipaddr from "ipaddr.js";

const icmpv6 = 58;
const allNodes = "ff02::1";
const overrideFlag = 0x20;

/** @param mac of the interface that now has the address, as `02:00:00:00:00:01` */
export function announcementOf(address: string, mac: string): EthernetFrame {
  if (!isIPv6(address)) {
    const payload = arpRequest(bytesOf(address), macBytes(mac));
    return { etherType: 0x0806, destination: macBytes("ff:ff:ff:ff:ff:ff"), payload };
  }
  const payload = neighborAdvertisement(bytesOf(address), macBytes(mac));
  return { etherType: 0x86dd, destination: macBytes("33:33:00:00:00:01"), payload };
}

function arpRequest(address: Buffer, mac: Buffer): Buffer {
  const ethernetIpv4Request = Buffer.of(0, 1, 0x08, 0x00, 6, 4, 0, 1);
  return Buffer.concat([ethernetIpv4Request, mac, address, Buffer.alloc(6), address]);
}

function neighborAdvertisement(address: Buffer, mac: Buffer): Buffer {
  const targetLinkLayerOption = Buffer.concat([Buffer.of(2, 1), mac]);
  const message = Buffer.concat([Buffer.of(136, 0, 0, 0, overrideFlag, 0, 0, 0), address, targetLinkLayerOption]);
  const endpoints = Buffer.concat([address, bytesOf(allNodes)]);
  const pseudoHeader = Buffer.concat([endpoints, Buffer.of(0, 0, 0, message.length, 0, 0, 0, icmpv6)]);
  message.writeUInt16BE(internetChecksum(Buffer.concat([pseudoHeader, message])), 2);
  // Receivers discard it unless the hop limit is 255.
  const header = Buffer.of(0x60, 0, 0, 0, 0, message.length, icmpv6, 255);
  return Buffer.concat([header, endpoints, message]);
}

/** RFC 1071, for an even length. */
function internetChecksum(bytes: Buffer): number {
  let sum = 0;
  for (let offset = 0; offset < bytes.length; offset += 2) sum += bytes.readUInt16BE(offset);
  while (sum > 0xffff) sum = (sum & 0xffff) + (sum >>> 16);
  return ~sum & 0xffff;
}

function bytesOf(address: string): Buffer {
  return Buffer.from(ipaddr.parse(address).toByteArray());
}

function macBytes(mac: string): Buffer {
  return Buffer.from(mac.replaceAll(":", ""), "hex");
}
