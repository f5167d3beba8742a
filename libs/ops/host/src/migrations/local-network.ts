// What earlier releases left in the network of a local cluster.

/** 0.1.0 accepted everything that was forwarded to the bridge. */
export function formerForwardRule(clusterId: string, bridge: string): readonly string[] {
  return ["FORWARD", "-o", bridge, "-m", "comment", "--comment", `triarch ${clusterId}`, "-j", "ACCEPT"];
}
