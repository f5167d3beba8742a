// Points in the backups. The browser and the console's process may be in different time zones, so a time crosses between
// them as an instant, or as typed text together with the browser's zone.

/** It means the same in every zone and at every later time. `instant` is RFC 3339 in UTC. */
export type FixedPoint =
  { readonly kind: "time"; readonly instant: string } | { readonly kind: "revision"; readonly revision: number };

export type Point =
  | FixedPoint
  | { readonly kind: "latest" }
  /** A time in any form that --to-time accepts. `zone` is an IANA name, and applies if the text has none. */
  | { readonly kind: "typed"; readonly text: string; readonly zone: string };

/** @param input a revision, `latest` or a time */
export function typedPoint(input: string, zone: string): Point {
  const text = input.trim();
  if (text === "latest") return { kind: "latest" };
  return /^\d+$/.test(text) ? { kind: "revision", revision: Number(text) } : { kind: "typed", text, zone };
}
