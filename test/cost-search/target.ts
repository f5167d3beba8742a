import type { WorkRequest } from "../hostile/work/requests.ts";
import type { Grammar } from "./grammar.ts";

/** One kind of input. Its trees start at the grammar's sort `input`. */
export interface SearchTarget {
  readonly name: string;
  readonly grammar: Grammar;
  /** The longest text that the server may accept. */
  readonly lengthMax: number;
  /** Stores what all inputs work on. */
  readonly prepare?: () => readonly WorkRequest[];
  /**
   * All of these are measured, up to the first that fails.
   * @param id unique in a server's life, for the names of objects
   */
  requests(text: string, id: string): readonly WorkRequest[];
  /** Deletes what the requests have stored. */
  readonly cleanUp?: (id: string, text: string) => readonly WorkRequest[];
}

/** Separates the parts of an input that go into different requests. */
export const partSeparator = "⁂";

export function remove(path: string): WorkRequest {
  return { method: "DELETE", path };
}
