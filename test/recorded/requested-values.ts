// The node ports and cluster IPs that the conversations request explicitly. Most were recorded in the bands from which
// the server allocates at random, where another Service could get one first. The replay moves them to the static bands.

export const requestedNodePorts: readonly number[] = [30_080, 30_053, 30_034];
export const requestedAddress = "10.96.0.77";

const replacements = { "31053": "30053", "31234": "30034", "10.96.77.": "10.96.0." };

/** Changes the requests and the expected responses alike. */
export function moveToStaticBands(recording: string): string {
  let moved = recording;
  for (const [recorded, replacement] of Object.entries(replacements)) moved = moved.replaceAll(recorded, replacement);
  return moved;
}
