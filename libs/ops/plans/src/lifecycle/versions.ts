// The order of triarch's versions, and which of them may run side by side.

const versionPattern = /^(\d+)\.(\d+)\.(\d+)(?:-([\w.-]+))?(?:\+[\w.-]+)?$/;

export function isVersion(value: unknown): value is string {
  return typeof value === "string" && value.length <= 64 && versionPattern.test(value);
}

function partsOf(version: string) {
  const [, major = 0, minor = 0, patch = 0, prerelease] = versionPattern.exec(version) ?? [];
  return { major: Number(major), minor: Number(minor), patch: Number(patch), prerelease };
}

/** Positive if `left` is newer. A prerelease precedes its release, and `rc.2` precedes `rc.10`. */
export function compareVersions(left: string, right: string): number {
  const [a, b] = [partsOf(left), partsOf(right)];
  const difference = a.major - b.major || a.minor - b.minor || a.patch - b.patch;
  if (difference !== 0 || a.prerelease === b.prerelease) return difference;
  if (a.prerelease === undefined || b.prerelease === undefined) return a.prerelease === undefined ? 1 : -1;
  return a.prerelease.localeCompare(b.prerelease, "en", { numeric: true });
}

/** Hosts differ by at most one minor version. The first minor version of a major one follows any of the previous one. */
export function isWithinSkew({ older, newer }: { readonly older: string; readonly newer: string }): boolean {
  const [from, to] = [partsOf(older), partsOf(newer)];
  return to.major === from.major ? to.minor - from.minor <= 1 : to.major === from.major + 1 && to.minor === 0;
}

/** @returns why hosts of the version `newer` reject this host; undefined if they do not, or if its version is unknown */
export function skewProblem(
  { name, version }: { readonly name: string; readonly version?: unknown },
  newer: string,
): { readonly message: string; readonly remedy: string } | undefined {
  if (!isVersion(version) || compareVersions(version, newer) >= 0 || isWithinSkew({ older: version, newer }))
    return undefined;
  return {
    message: `${name} runs ${version}, which is more than one minor version behind ${newer}`,
    remedy: `on ${name}, install each minor version up to ${newer} in turn, and restart triarch after each`,
  };
}
