import type { Page, Selection } from "@triarch/console-model";

const rowsPerPage = 50;
const collator = new Intl.Collator("en", { numeric: true });

export interface Listing<Row> {
  /** What a search looks in. Every word of the search must appear. */
  readonly text: (row: Row) => string;
  readonly order: (left: Row, right: Row) => number;
}

export function matchesSearch(text: string, { search }: Pick<Selection, "search">): boolean {
  const lowered = text.toLowerCase();
  return search
    .toLowerCase()
    .split(/\s+/)
    .every((word) => lowered.includes(word));
}

export function pageOf<Row>(rows: readonly Row[], { search, page }: Selection, listing: Listing<Row>): Page<Row> {
  const matches = (row: Row): boolean => matchesSearch(listing.text(row), { search });
  const matching = (search.trim() === "" ? rows : rows.filter(matches)).toSorted(listing.order);
  const pages = Math.max(1, Math.ceil(matching.length / rowsPerPage));
  const shown = Math.min(page, pages - 1);
  const start = shown * rowsPerPage;
  return { rows: matching.slice(start, start + rowsPerPage), total: matching.length, page: shown, pages };
}

/** `w2` comes before `w10`. */
export function byName<Row extends { readonly namespace?: string; readonly name: string }>(
  left: Row,
  right: Row,
): number {
  const [leftNamespace, rightNamespace] = [left.namespace ?? "", right.namespace ?? ""];
  if (leftNamespace !== rightNamespace) return collator.compare(leftNamespace, rightNamespace);
  return collator.compare(left.name, right.name);
}
