// Whether a pinned version is still current. Pure.

/**
 * A pin is current if it is the newest patch release of the newest minor version, or of the one before it.
 *
 * @param released versions of one major version, such as `v3.7.1`; pre-releases do not count
 */
export function pinProblem(pinned: string, released: readonly string[]): string | undefined {
  const releases = released.flatMap((name) => {
    const match = /^v\d+\.(\d+)\.(\d+)$/.exec(name);
    return match === null ? [] : [{ name, minor: Number(match[1]), patch: Number(match[2]) }];
  });
  const pin = releases.find(({ name }) => name === pinned);
  if (pin === undefined) return `${pinned} is not a release: pin one`;
  const newer = releases
    .filter(({ minor, patch }) => minor > pin.minor + 1 || (minor === pin.minor && patch > pin.patch))
    .sort((left, right) => left.minor - right.minor || left.patch - right.patch)
    .at(-1);
  return newer && `${pinned} is out of date: pin ${newer.name}`;
}
