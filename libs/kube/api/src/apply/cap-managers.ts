// An object that many clients update would collect an entry for each. Past `updateManagersMax` the oldest are put
// together, per API version, under one name. Appliers are never touched: their entries say what they may remove.
import { type ManagerEntry, type ManagerId, managerId, type Managers } from "./managers.ts";
import { compareText } from "./path-element.ts";
import { unionOfAll } from "./path-set.ts";

export const updateManagersMax = 10;
const bucketManager = "ancient-changes";

/** `managers` itself while there are not too many. Cost: O(managers log managers). */
export function capUpdateManagers(managers: Managers): Managers {
  const updaters = [...managers].filter(([, { operation }]) => operation === "Update").sort(byAge);
  let surplus = updaters.length - updateManagersMax;
  if (surplus <= 0) return managers;
  const oldestByVersion = new Map<string, [ManagerId, ManagerEntry][]>();
  for (const updater of updaters) {
    if (surplus <= 0) break;
    const oldest = oldestByVersion.get(updater[1].apiVersion);
    if (oldest === undefined) oldestByVersion.set(updater[1].apiVersion, [updater]);
    else {
      oldest.push(updater);
      surplus -= 1;
    }
  }
  const capped = new Map(managers);
  for (const [apiVersion, oldest] of oldestByVersion)
    if (oldest.length > 1) mergeIntoBucket(capped, apiVersion, oldest);
  return capped;
}

/** The first of `oldest` becomes the bucket, unless the version has one already. */
function mergeIntoBucket(
  managers: Map<ManagerId, ManagerEntry>,
  apiVersion: string,
  oldest: readonly (readonly [ManagerId, ManagerEntry])[],
): void {
  const name = { manager: bucketManager, operation: "Update" as const, apiVersion, subresource: "" };
  const bucketId = managerId(name);
  const bucket = managers.get(bucketId);
  const merged = bucket === undefined ? oldest : [[bucketId, bucket] as const, ...oldest.slice(1)];
  for (const [id] of merged) managers.delete(id);
  const fields = unionOfAll(merged.map(([, entry]) => entry.fields));
  managers.set(bucketId, { ...name, time: oldest.at(-1)?.[1].time, fields });
}

function byAge(
  [leftId, left]: readonly [ManagerId, ManagerEntry],
  [rightId, right]: readonly [ManagerId, ManagerEntry],
): number {
  return compareText(left.time ?? "", right.time ?? "") || compareText(leftId, rightId);
}
