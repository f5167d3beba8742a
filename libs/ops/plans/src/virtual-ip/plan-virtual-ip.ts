// Which server holds the virtual IP. The servers report to each other, and each decides for itself. Nothing is stored: the
// address is only a route to the API, so two holders for a moment cost connections, never consistency.
//
// V1. A server claims or keeps the address only while its API server is ready, which needs a quorum.
// V2. A holder that works is never displaced, so the address does not move back when a server returns.
// V3. Of two holders the later claim wins, because the network has heard its announcement last.

export interface VirtualIpClaim {
  readonly holder: string;
  /** Above every epoch that the holder had seen. */
  readonly epoch: number;
}

/** A server's report to the others. The report of a server with no virtual IP, or a different one, is ignored. */
export interface VirtualIpReport {
  /** It could claim the address, or as the holder wants to keep it. */
  readonly canHold: boolean;
  /** Set while it holds the address. */
  readonly epoch?: number | undefined;
  /** The best claim that it hears from another server. It bridges two servers that cannot reach each other. */
  readonly heard?: VirtualIpClaim | undefined;
}

export interface VirtualIpPeer {
  readonly name: string;
  /** "unknown" until it has responded, or has been silent for long enough to be "gone". */
  readonly report: VirtualIpReport | "unknown" | "gone";
}

export interface VirtualIpView {
  readonly name: string;
  readonly canHold: boolean;
  /** For how long `canHold` has had its value. */
  readonly unchangedMs: number;
  /** Set while this server holds the address. */
  readonly epoch: number | undefined;
  /** The highest epoch that it has seen, also of a holder that is gone. */
  readonly epochSeen: number;
  /** The other voters. */
  readonly peers: readonly VirtualIpPeer[];
}

export type VirtualIpAction =
  | { readonly kind: "wait" }
  | { readonly kind: "claim"; readonly epoch: number }
  /** `isContested`: another server also has the address, and may have responded to requests for it. */
  | { readonly kind: "keep"; readonly isContested: boolean }
  | { readonly kind: "release"; readonly reason: string };

/** A holder that cannot keep the address waits this long for a successor, so that there is no gap. */
const successorWaitMs = { inSight: 5_000, none: 1_000 } as const;
/** A server that hears no majority may just have returned from a partition, and its connections need time (V2). */
const isolatedWaitMs = 3_000;

export function planVirtualIp(view: VirtualIpView): VirtualIpAction {
  const rival = best([...directClaims(view.peers), ...hearsay(view)]);
  const reports = reportsOf(view.peers);
  if (view.epoch === undefined) {
    if (rival !== undefined || !isNextInLine(view)) return { kind: "wait" };
    return { kind: "claim", epoch: 1 + Math.max(view.epochSeen, ...reports.map(({ epoch = 0 }) => epoch)) };
  }
  if (rival !== undefined && (!view.canHold || outranks(rival, { holder: view.name, epoch: view.epoch })))
    return { kind: "release", reason: `${rival.holder} has taken it over` };
  const waitMs = successorWaitMs[reports.some(({ canHold }) => canHold) ? "inSight" : "none"];
  if (!view.canHold && view.unchangedMs >= waitMs)
    return { kind: "release", reason: "this server is stopping, is not ready or has no quorum" };
  return { kind: "keep", isContested: rival !== undefined || reports.some(({ epoch }) => epoch !== undefined) };
}

export function virtualIpReport({ canHold, epoch, peers }: VirtualIpView): VirtualIpReport {
  return { canHold, epoch, heard: best(directClaims(peers)) };
}

function isNextInLine({ name, canHold, unchangedMs, peers }: VirtualIpView): boolean {
  if (!canHold || peers.some(({ report }) => report === "unknown")) return false;
  const reports = reportsOf(peers);
  if (reports.some((report) => report.canHold && report.name < name)) return false;
  const hearsMajority = 2 * (reports.length + 1) > peers.length + 1;
  return hearsMajority || unchangedMs >= isolatedWaitMs;
}

function reportsOf(peers: readonly VirtualIpPeer[]): readonly (VirtualIpReport & { readonly name: string })[] {
  return peers.flatMap(({ name, report }) => (typeof report === "string" ? [] : [{ ...report, name }]));
}

function directClaims(peers: readonly VirtualIpPeer[]): readonly VirtualIpClaim[] {
  return reportsOf(peers).flatMap(({ name, canHold, epoch }) =>
    canHold && epoch !== undefined ? [{ holder: name, epoch }] : [],
  );
}

/** A server's own report is newer than one that another server relays. */
function hearsay({ name, peers }: VirtualIpView): readonly VirtualIpClaim[] {
  const reports = reportsOf(peers);
  const heardDirectly = [name, ...reports.map((report) => report.name)];
  return reports.flatMap(({ heard }) => (heard === undefined || heardDirectly.includes(heard.holder) ? [] : [heard]));
}

function best(claims: readonly VirtualIpClaim[]): VirtualIpClaim | undefined {
  return claims.find((claim) => !claims.some((other) => outranks(other, claim)));
}

function outranks(left: VirtualIpClaim, right: VirtualIpClaim): boolean {
  return left.epoch === right.epoch ? left.holder < right.holder : left.epoch > right.epoch;
}
