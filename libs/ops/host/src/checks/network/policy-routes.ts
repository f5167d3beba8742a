// Routing tables that come before the main one, which holds the routes to pods. VPN clients such as Tailscale add them.
// The listing only suggests addresses to try: the kernel's own lookup decides.
import { containsAddress, formatIp, parseIpRange } from "@triarch/apimachinery";
import type { IpRoute, NetworkReader } from "@triarch/machine";
import { advisory, check, type Check } from "../check.ts";

const mainTable = "254";
/** The tables default, main and local. */
const standardTables = ["253", mainTable, "255"];
/** Per range. Further addresses are not tried. */
const lookupsMax = 16;

export interface RoutedRange {
  readonly cidr: string;
  /** The setting that it comes from. */
  readonly flag: string;
  /** Of all tables, those that lie inside the range. */
  readonly routes: readonly IpRoute[];
}

export function isInMainTable({ table = mainTable }: IpRoute): boolean {
  return table === mainTable;
}

function isInPolicyTable({ table = mainTable }: IpRoute): boolean {
  return !standardTables.includes(table);
}

/** @returns at most one finding */
export async function checkPolicyRoutes(
  reader: NetworkReader,
  { cidr, flag, routes }: RoutedRange,
  hostAddress: string,
): Promise<Check[]> {
  const isPodRange = flag === "cluster-cidr";
  const [foreign, main] = [routes.filter(isInPolicyTable), routes.filter(isInMainTable)];
  // A wider route does not affect Services, whose addresses are translated before they are routed.
  const destinations = isPodRange ? [{ dst: cidr }, ...foreign, ...main] : foreign;
  // Responses to pods have the host's address, which a rule may select.
  const selectors = hostAddress.includes(":") === cidr.includes(":") ? [[], ["from", hostAddress]] : [[]];
  for (const address of new Set(destinations.slice(0, lookupsMax).map(({ dst }) => addressIn(dst)))) {
    const leadsThere = ({ dst }: IpRoute): boolean => containsAddress(dst, address);
    for (const selector of selectors) {
      const taken = await reader.routeTo(address, ...selector).catch(() => undefined);
      if (taken === undefined || !isInPolicyTable(taken)) continue;
      const isSamePath = ({ dev, gateway }: IpRoute): boolean => dev === taken.dev && gateway === taken.gateway;
      if (main.filter(leadsThere).some(isSamePath)) continue;
      const priority = await priorityBeforeMain(reader, cidr, taken);
      if (priority === undefined && !routes.some(leadsThere)) continue;
      const problem = `routing table ${taken.table} sends ${address} through ${taken.dev}, and that is inside --${flag}`;
      const rule = `ip${cidr.includes(":") ? " -6" : ""} rule add to ${cidr} lookup main priority`;
      const remedy =
        isPodRange && priority !== undefined
          ? `run \`${rule} ${Math.max(priority - 1, 0)}\` now and at each boot`
          : "remove that route";
      const remedies = `${remedy}, or create the cluster with another --${flag}`;
      return [advisory(check(`routing table ${taken.table}`, false, problem, remedies))];
    }
  }
  return [];
}

/** Past the range's own address and its gateway, which may be local. */
function addressIn(cidr: string): string {
  const range = parseIpRange(cidr);
  return range === undefined ? cidr : formatIp(range.family, range.first + (range.size > 2n ? 2n : 0n));
}

/**
 * A lookup cannot show what happens to a route that does not exist yet. wg-quick's table, for example, gets only what the
 * main table would send to its default route.
 * @returns the priority of the table's rule, or undefined if a route in the main table would win
 */
async function priorityBeforeMain(reader: NetworkReader, cidr: string, taken: IpRoute): Promise<number | undefined> {
  const neutralFields = ["priority", "src", "dst", "dstlen", "table", "protocol", "suppress_prefixlen"];
  for (const rule of await reader.routingRules(cidr.includes(":") ? "IPv6" : "IPv4").catch(() => [])) {
    if (rule.dst !== undefined && !containsAddress([rule.dst, rule.dstlen ?? []].flat().join("/"), taken.dst)) continue;
    if (rule.table === taken.table) return rule.priority;
    const appliesToAll = rule.src === "all" && Object.keys(rule).every((field) => neutralFields.includes(field));
    if (rule.table === mainTable && appliesToAll) return undefined;
  }
  return undefined;
}
