// A released export that nothing uses.
import { dns1123Subdomain, type NameCheck } from "../meta/names.ts";

/** @deprecated Use `dns1123Subdomain`. */
export const subdomainName: NameCheck = dns1123Subdomain;
