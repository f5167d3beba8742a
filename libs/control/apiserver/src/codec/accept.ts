// Negotiates the response format from the Accept header: JSON, YAML or protobuf, as a plain object, a Table or metadata
// only.
import { lookupTable } from "@triarch/base";
import type { ResourceInfo } from "@triarch/api";
import { failure, memoized, StatusError } from "@triarch/apimachinery";

export type Encoding = "json" | "yaml" | "protobuf";
export type View =
  | { readonly kind: "plain" }
  | { readonly kind: "table"; readonly apiVersion: string }
  /** `isList` is true if the client requested a PartialObjectMetadataList. */
  | { readonly kind: "metadata"; readonly apiVersion: string; readonly isList: boolean };

export interface Form {
  readonly encoding: Encoding;
  readonly view: View;
}

const plainJson: Form = { encoding: "json", view: { kind: "plain" } };
/** Further clauses of a header are ignored. */
const clausesMax = 64;
const metaGroup = "meta.k8s.io";
const encodings: Readonly<Record<string, Encoding>> = lookupTable({
  "application/json": "json",
  "application/*": "json",
  "*/*": "json",
  "application/yaml": "yaml",
  "application/vnd.kubernetes.protobuf": "protobuf",
});

interface Clause {
  readonly mediaType: string;
  readonly parameters: ReadonlyMap<string, string>;
  readonly quality: number;
}

/**
 * Picks the first supported clause, ordered by quality and then by position. Wildcard clauses come last.
 * @param resource custom resources support protobuf only for their metadata
 * @throws StatusError 406
 */
export function negotiate(accept: string | undefined, resource: Negotiated = {}): Form {
  if (resource.custom !== undefined) return choose(accept, isCustomForm) ?? notAcceptableForCustom(documentTypes);
  return choose(accept, () => true) ?? notAcceptable(representations);
}

type Negotiated = Pick<ResourceInfo, "custom">;

function isCustomForm({ encoding, view }: Form): boolean {
  return encoding !== "protobuf" || view.kind !== "plain";
}

/** Like `negotiate`, for reviews, which have no Table view. @throws StatusError 406 */
export function negotiateWithoutTable(accept: string | undefined): Form {
  return choose(accept, ({ view }) => view.kind !== "table") ?? notAcceptable(representations);
}

/** Like `negotiate`, for watches, which do not support YAML. @throws StatusError 406 */
export function negotiateWatch(accept: string | undefined, resource: Negotiated): Form {
  const isStream = ({ encoding }: Form): boolean => encoding !== "yaml";
  if (resource.custom === undefined) return choose(accept, isStream) ?? notAcceptable(watchRepresentations);
  const found = choose(accept, (form) => isStream(form) && isCustomForm(form));
  return (
    found ?? notAcceptableForCustom(choose(accept, isCustomForm) === undefined ? documentTypes : watchRepresentations)
  );
}

/** Picks the encoding of a Status. It never fails, and defaults to JSON. */
export function negotiateStatus(accept: string | undefined): Encoding {
  return choose(accept, ({ view }) => view.kind === "plain")?.encoding ?? "json";
}

function choose(accept: string | undefined, isServed: (form: Form) => boolean): Form | undefined {
  if (accept === undefined || accept.trim() === "") return plainJson;
  return formsOf(accept).find(isServed);
}

/** The size of the cache of parsed headers. Each client sends one or two, and most send the same ones. */
const headersMax = 200;
const headerLengthMax = 512;

const formsOf = memoized(
  headersMax,
  (accept): readonly Form[] =>
    parseAccept(accept)
      .map(formOf)
      .filter((form) => form !== undefined),
  headerLengthMax,
);

/** Rejects a request for the metadata view of one object when the response is a list, or the reverse. */
export function rejectView(view: "PartialObjectMetadata" | "PartialObjectMetadataList", typeName: string): never {
  const what = view === "PartialObjectMetadata" ? "is a list" : "is not a list";
  const message = `you requested ${view}, but the requested object ${what} (${typeName})`;
  throw new StatusError(failure(406, "NotAcceptable", message));
}

export function parseAccept(accept: string): readonly Clause[] {
  const clauses: Clause[] = [];
  for (const text of accept.split(",", clausesMax)) {
    const [mediaType = "", ...rest] = text.split(";").map((part) => part.trim());
    if (mediaType === "") continue;
    const parameters = new Map<string, string>();
    for (const parameter of rest) {
      const equals = parameter.indexOf("=");
      if (equals > 0) parameters.set(parameter.slice(0, equals).toLowerCase(), parameter.slice(equals + 1));
    }
    const quality = Number(parameters.get("q") ?? 1);
    clauses.push({ mediaType: mediaType.toLowerCase(), parameters, quality: Number.isFinite(quality) ? quality : 1 });
  }
  const wildcards = ({ mediaType }: Clause): number => mediaType.split("*").length;
  return clauses.sort((left, right) => right.quality - left.quality || wildcards(left) - wildcards(right));
}

function formOf({ mediaType, parameters, quality }: Clause): Form | undefined {
  const encoding = encodings[mediaType];
  if (encoding === undefined || quality === 0) return undefined;
  const as = parameters.get("as");
  if (as === undefined) return { encoding, view: { kind: "plain" } };
  const version = parameters.get("v");
  if (parameters.get("g") !== metaGroup || (version !== "v1" && version !== "v1beta1")) return undefined;
  const apiVersion = `${metaGroup}/${version}`;
  // Tables have no protobuf form.
  if (as === "Table") return encoding === "protobuf" ? undefined : { encoding, view: { kind: "table", apiVersion } };
  if (as === "PartialObjectMetadata" || as === "PartialObjectMetadataList") {
    return { encoding, view: { kind: "metadata", apiVersion, isList: as === "PartialObjectMetadataList" } };
  }
  return undefined;
}

const watchRepresentations = ["application/json;stream=watch", "application/vnd.kubernetes.protobuf;stream=watch"];
const documentTypes = ["application/json", "application/yaml", "application/vnd.kubernetes.protobuf"];
const representations = [...documentTypes, ...watchRepresentations];

function notAcceptableForCustom(accepted: readonly string[]): never {
  const message = `only the following media types are accepted: ${accepted.join(", ")}`;
  throw new StatusError(failure(406, "NotAcceptable", message));
}

function notAcceptable(available: readonly string[]): never {
  const message = `406: Not Acceptable\n\nAvailable representations: ${available.join(", ")}`;
  throw new StatusError(failure(406, "NotAcceptable", message, {}));
}
