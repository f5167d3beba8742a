import { containsAddress } from "@triarch/apimachinery";

const unroutedRanges = [
  ...["10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "100.64.0.0/10", "127.0.0.0/8", "169.254.0.0/16"],
  ...["192.0.2.0/24", "198.51.100.0/24", "203.0.113.0/24", "198.18.0.0/15"],
  ...["::1/128", "fc00::/7", "fe80::/10", "2001:db8::/32"],
];

/** Whether the internet carries no packets from or to the address. */
export function isUnrouted(address: string): boolean {
  return unroutedRanges.some((cidr) => containsAddress(cidr, address));
}
