// Addresses and ranges in fields that are older than today's strictness. What such a field holds already stays, however it
// is written: an update must not fail over what it does not touch.
import { dns1123Subdomain, invalid, looseIp, nonSpecialIp, validCidr, validIp } from "@triarch/apimachinery";
import { checkText, type Errors } from "./basics.ts";

/** What the stored object holds in fields of the kind; `undefined` for a new object. */
export type KnownTexts = readonly string[] | undefined;

/** @returns whether the address is fine */
export function checkIp(errors: Errors, path: string, ip: string, known: KnownTexts): boolean {
  const texts = known?.includes(ip) === true ? [] : validIp(ip);
  for (const text of texts) errors.push(invalid(path, ip, text));
  return texts.length === 0;
}

export function checkCidr(errors: Errors, path: string, cidr: string, known: KnownTexts): void {
  if (known?.includes(cidr) !== true) checkText(errors, path, cidr, validCidr);
}

/** An address that clients are to reach, after its form has been judged. */
export function checkEndpointIp(errors: Errors, path: string, ip: string): void {
  checkText(errors, path, ip, nonSpecialIp);
}

/** A balancer is reached by address or by name, and a name is no address. */
export function checkBalancerHost(errors: Errors, path: string, hostname: string): void {
  if (hostname === "") return;
  checkText(errors, path, hostname, dns1123Subdomain);
  checkNotIp(errors, path, hostname);
}

export function checkNotIp(errors: Errors, path: string, name: string): void {
  if (looseIp(name) !== undefined) errors.push(invalid(path, name, "must be a DNS name, not an IP address"));
}
