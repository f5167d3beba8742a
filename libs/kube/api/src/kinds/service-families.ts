// IP families of a Service: what its policy, its addresses and the cluster say together. Kubernetes fills them in before it
// gives out addresses; what does not fit is all that is said of such a Service.
import {
  type FieldError,
  invalid,
  type IpFamily,
  type JsonObject,
  listAt,
  looseIpFamily,
  type MutableObject,
  objectAt,
  ownField,
  semanticEqual,
  type ServiceSpec,
  textAt,
  typed,
} from "@triarch/apimachinery";
import type { Errors } from "../validation/basics.ts";
import { checkClusterIps } from "../validation/service-addresses.ts";

const policyPath = "spec.ipFamilyPolicy";
const both: readonly IpFamily[] = ["IPv4", "IPv6"];

/**
 * Sets `ipFamilyPolicy` and `ipFamilies` in the spec of a Service that has an address.
 *
 * @param oldSpec what is stored, on an update
 * @param served families that the cluster gives addresses of; the first one is the default
 * @returns what does not fit; the spec is then of no use
 */
export function initServiceFamilies(
  spec: MutableObject,
  oldSpec: JsonObject | undefined,
  served: readonly IpFamily[],
): readonly FieldError[] {
  if (textAt(spec, "type") === "ExternalName" || (oldSpec && keepsPreferring(spec, oldSpec))) return [];
  const isOpen = textAt(spec, "clusterIP") === "None" && Object.keys(objectAt(spec, "selector") ?? {}).length === 0;
  spec["ipFamilyPolicy"] ??= textAt(oldSpec, "ipFamilyPolicy") || (isOpen ? "RequireDualStack" : "SingleStack");
  const errors: Errors = [];
  checkClusterIps(errors, typed<ServiceSpec>(spec), oldSpec && textsAt(oldSpec, "clusterIPs"));
  if (errors.length > 0) return errors;
  const policy = textAt(spec, "ipFamilyPolicy");
  if (oldSpec !== undefined) releaseSecond(errors, spec, oldSpec);
  if (policy === "SingleStack") {
    const text = "must be 'RequireDualStack' or 'PreferDualStack' when multiple";
    if (listAt(spec, "clusterIPs").length === 2) {
      errors.push(invalid(policyPath, policy, `${text} cluster IPs are specified`));
    }
    if (listAt(spec, "ipFamilies").length === 2) {
      errors.push(invalid(policyPath, policy, `${text} IP families are specified`));
    }
  }
  const families = familiesOfAddresses(errors, spec, served);
  if (errors.length > 0) return errors;
  const [first = "IPv4"] = served;
  const wanted = families.length === 0 ? [first] : families;
  const wantsBoth = policy !== "SingleStack" && wanted.length === 1 && (isOpen || served.length === 2);
  // Nobody gives addresses to a Service without address and selector: its endpoints may be of any family.
  if (!isOpen) {
    if (policy === "RequireDualStack" && served.length < 2) {
      errors.push(invalid(policyPath, policy, "this cluster is not configured for dual-stack services"));
    }
    wanted.forEach((family, i) => {
      if (served.some((one) => one === family)) return;
      errors.push(invalid(`spec.ipFamilies[${i}]`, family, "not configured on this cluster"));
    });
  }
  if (errors.length === 0) {
    spec["ipFamilies"] = wantsBoth ? [...wanted, ...both.filter((one) => one !== wanted[0])] : [...wanted];
  }
  return errors;
}

/** A cluster that gets or loses a family changes nothing for Services that would only prefer to have both. */
function keepsPreferring(spec: JsonObject, oldSpec: JsonObject): boolean {
  const prefers = (one: JsonObject): boolean => textAt(one, "ipFamilyPolicy") === "PreferDualStack";
  return (
    prefers(spec) &&
    prefers(oldSpec) &&
    ["type", "clusterIPs", "ipFamilies"].every((field) =>
      semanticEqual(ownField(spec, field), ownField(oldSpec, field)),
    )
  );
}

/** The policy alone says that the second family goes; leaving its address out does not. */
function releaseSecond(errors: Errors, spec: MutableObject, oldSpec: JsonObject): void {
  const policy = textAt(spec, "ipFamilyPolicy");
  for (const [field, what] of [
    ["clusterIPs", "cluster IP"],
    ["ipFamilies", "IP family"],
  ] as const) {
    const [given, before] = [textsAt(spec, field), textsAt(oldSpec, field)];
    if (policy === "SingleStack") {
      if (given.length > 1 && semanticEqual(given, before)) spec[field] = given.slice(0, 1);
    } else if (given.length > 0 && given.length < before.length) {
      errors.push(invalid(policyPath, policy, `must be 'SingleStack' to release the secondary ${what}`));
    }
  }
}

/** The families that are named, and those of the addresses past them. */
function familiesOfAddresses(errors: Errors, spec: JsonObject, served: readonly IpFamily[]): readonly string[] {
  const families = [...textsAt(spec, "ipFamilies")];
  const addresses = textsAt(spec, "clusterIPs");
  addresses.forEach((address, i) => {
    const family = looseIpFamily(address);
    if (i < families.length || family === undefined) return;
    if (served.includes(family)) families.push(family);
    else errors.push(invalid(`spec.clusterIPs[${i}]`, addresses, `${family} is not configured on this cluster`));
  });
  return families;
}

function textsAt(object: JsonObject, key: string): readonly string[] {
  return listAt(object, key).filter((item) => typeof item === "string");
}
