/** The server filters and pages, so the size of a message does not grow with the cluster. */
export interface Selection {
  readonly search: string;
  /** From 0. */
  readonly page: number;
}

export interface Page<Row> {
  readonly rows: readonly Row[];
  /** Of the rows that match the search. */
  readonly total: number;
  /** The last one, if the selected page is past it. */
  readonly page: number;
  readonly pages: number;
}

export type Tone = "good" | "warning" | "bad" | "neutral";
