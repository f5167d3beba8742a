// Peers use the highest protocol version that both support. A hello carries the dialer's oldest version as `version`
// (0.1.0 accepts only 1 there) and its newest as `versionMax`; the response carries the chosen one.

/** An inclusive range of protocol versions. */
export interface VersionRange {
  readonly version: number;
  /** Absent: only `version`. */
  readonly versionMax?: number;
}

export const supportedVersions: VersionRange = { version: 1, versionMax: 1 };

/** @returns undefined if the ranges do not overlap */
export function negotiateVersion(peer: VersionRange, own = supportedVersions): number | undefined {
  const highest = Math.min(peer.versionMax ?? peer.version, own.versionMax ?? own.version);
  return highest >= Math.max(peer.version, own.version) ? highest : undefined;
}

export function versionSkewMessage(peer: VersionRange): string {
  const describe = ({ version, versionMax = version }: VersionRange): string =>
    version === versionMax ? String(version) : `${version} to ${versionMax}`;
  return `unsupported version skew: peer protocol version ${describe(peer)} against ${describe(supportedVersions)}; upgrade all members one release at a time`;
}
