// The tables of k3s's flags in docs/guides/coming-from-k3s.md.
import { type K3sFlag, k3sFlagTable } from "./k3s-flags.ts";

export function k3sFlagsReference(): string {
  const inSection = (wanted: K3sFlag["section"]) => k3sFlagTable.filter(({ section }) => section === wanted);
  const quoted = (names: readonly string[]): string => names.map((name) => `\`${name}\``).join(", ");
  const table = (heading: string, flags: readonly K3sFlag[]): string =>
    [
      `| k3s | ${heading} |`,
      "| --- | --- |",
      ...flags.map(({ names, advice }) => `| ${quoted(names)} | ${advice} |`),
    ].join("\n");
  return [
    "## The same name",
    `${quoted(
      inSection("same")
        .flatMap(({ names }) => names)
        .toSorted(),
    )}.`,
    "## Another name or another way",
    table("triarch", inSection("other")),
    "## No equivalent",
    table("Note", inSection("none")),
  ].join("\n\n");
}
