// What follows from the Service range and the cluster's domain.
import { formatIp, parseIpRange } from "@triarch/apimachinery";
import { settingTable } from "@triarch/plans";
import { noEquivalent, type Outcome, set } from "./outcomes.ts";

/** Pods get one name server, which is the tenth address of the first Service range. */
export function dnsAddressOutcomes(key: string, addresses: readonly string[], ranges: readonly string[]): Outcome[] {
  const range = parseIpRange(ranges[0] ?? "");
  const own = range && formatIp(range.family, range.first + 10n);
  if (own === undefined || addresses.length === 0 || addresses[0] === own) return [];
  return [
    noEquivalent(key, `the DNS address is ${own}; \`kubelet-arg: [cluster-dns=IP]\` gives pods a server of your own`),
  ];
}

/** Both distributions name the domain in the issuer of their tokens, which must stay valid. */
export function issuerOutcomes(key: string, domain: string | undefined): Outcome[] {
  if (!domain || domain === settingTable["cluster-domain"].default) return [];
  return [set(key, "service-account-issuer", `https://kubernetes.default.svc.${domain}`)];
}
