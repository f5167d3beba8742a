// One iptables rule in the form and order that iptables-save prints and iptables-restore takes.

import { formatIp, parseIpRange } from "@triarch/apimachinery";

export interface RuleParts {
  readonly chain: string;
  /** `10.0.0.0/8`, or `! 10.0.0.0/8`. */
  readonly source?: string | undefined;
  readonly destination?: string | undefined;
  /** `veth+`, or `! veth+`. */
  readonly inInterface?: string | undefined;
  readonly protocol?: string | undefined;
  readonly comment?: string | undefined;
  /** Matches that go between the comment and the port, one string each. */
  readonly matches?: readonly string[] | undefined;
  readonly destinationPort?: number | undefined;
  /** Load the protocol's match even without a port, because DNAT to a port requires it. */
  readonly protocolMatch?: boolean | undefined;
  /** Matches that go after the port. */
  readonly matchesAfterPort?: readonly string[] | undefined;
  readonly target?: string | undefined;
}

export function rule(parts: RuleParts): string {
  const words = ["-A", parts.chain];
  const option = (flag: string, value: string | undefined): void => {
    if (value === undefined) return;
    if (value.startsWith("! ")) words.push("!", flag, value.slice(2));
    else words.push(flag, value);
  };
  option("-s", parts.source);
  option("-d", parts.destination);
  option("-i", parts.inInterface);
  option("-p", parts.protocol);
  if (parts.comment !== undefined) words.push("-m", "comment", "--comment", `"${parts.comment}"`);
  words.push(...(parts.matches ?? []));
  if (parts.destinationPort !== undefined)
    words.push("-m", parts.protocol ?? "", "--dport", String(parts.destinationPort));
  else if (parts.protocolMatch === true) words.push("-m", parts.protocol ?? "");
  words.push(...(parts.matchesAfterPort ?? []));
  if (parts.target !== undefined) words.push("-j", parts.target);
  return words.join(" ");
}

/** Whole addresses carry their prefix length. */
export function hostCidr(ip: string): string {
  return ip.includes(":") ? `${ip}/128` : `${ip}/32`;
}

/** Matches with probability 1/`left`, rounded to the kernel's units of 2^-31. */
export function randomMatch(left: number): string {
  const units = Math.round(Number((1 / left).toFixed(10)) * 2 ** 31);
  return `-m statistic --mode random --probability ${(units / 2 ** 31).toFixed(11)}`;
}

/** A CIDR as the kernel prints it, without host bits; undefined if it is malformed. */
export function networkCidr(cidr: string): string | undefined {
  const range = cidr.includes("/") ? parseIpRange(cidr) : undefined;
  return range && `${formatIp(range.family, range.first)}/${range.prefixLength}`;
}
