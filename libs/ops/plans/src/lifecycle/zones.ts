// How the voters are spread over zones. A server without `--zone` is in none.

interface Zoned {
  readonly name: string;
  readonly zone?: string | undefined;
}

function votersInZone(voters: readonly Zoned[], zone: string | undefined): number {
  return zone ? voters.filter((voter) => voter.zone === zone).length : 0;
}

/** The zone whose loss would end the quorum. Fewer than three voters survive no loss at all, so none is named. */
export function zoneWithMajority(voters: readonly Zoned[]): string | undefined {
  return voters.length < 3
    ? undefined
    : voters.find(({ zone }) => votersInZone(voters, zone) * 2 >= voters.length)?.zone;
}

/** The standby in the zone with the fewest voters. One whose zone is unknown is the last choice. */
export function leastCrowded<Host extends Zoned>(
  standbys: readonly Host[],
  voters: readonly Zoned[],
): Host | undefined {
  const crowd = ({ zone }: Zoned): number => (zone ? votersInZone(voters, zone) : voters.length + 1);
  return standbys.toSorted((left, right) => crowd(left) - crowd(right) || (left.name < right.name ? -1 : 1))[0];
}

/** An exchange that makes the spread more even, so that repeated exchanges end. The leader keeps its vote. */
export function betterSpread<Host extends Zoned>(
  voters: readonly Host[],
  standbys: readonly Host[],
  leader: string,
): { readonly voter: Host; readonly standby: Host } | undefined {
  const standby = leastCrowded(standbys, voters);
  if (!standby?.zone || voters.some(({ zone }) => !zone)) return undefined;
  const crowd = ({ zone }: Zoned): number => votersInZone(voters, zone);
  const [voter] = voters
    .filter(({ name }) => name !== leader)
    .sort((left, right) => crowd(right) - crowd(left) || (left.name < right.name ? 1 : -1));
  return voter !== undefined && crowd(voter) > crowd(standby) + 1 ? { voter, standby } : undefined;
}
