// `triarch snapshot get`, `diff` and `check`. None of them changes anything.
import { apiVersionOf, convertToVersion } from "@triarch/api";
import { exactJson, objectAt, type JsonObject, type JsonValue } from "@triarch/apimachinery";
import { differenceTitle, snapshotDifferences, type Difference } from "@triarch/admin";
import { OperationError, printable, printableJson, printableLines, renderTable, usageError } from "@triarch/reporting";
import type { Platform } from "@triarch/platform";
import {
  metadataField,
  namesPoint,
  openObjects,
  qualifiedName,
  resolveResource,
  type ObjectSourceOptions,
} from "@triarch/recovery";
import { printableYaml } from "../output/printable-yaml.ts";
import { withNotes } from "../output/progress.ts";

export interface SnapshotObjectOptions extends ObjectSourceOptions {
  readonly namespace?: string;
  readonly output?: "json" | "yaml" | "name";
  readonly all?: boolean;
  readonly exitCode?: boolean;
  readonly fromTime?: string;
  readonly fromRevision?: number;
}

/** Prints the readable objects, and exits with 1 if some were unreadable. */
export async function snapshotGetCommand(
  platform: Platform,
  file: string,
  type: string,
  name: string | undefined,
  options: SnapshotObjectOptions,
  signal?: AbortSignal,
): Promise<number> {
  await using snapshot = await openObjects(file, withNotes(platform, options), { signal, platform });
  const resource = await resolveResource(snapshot, type);
  const scope = resource.namespaced && options.namespace !== undefined ? `${options.namespace}/` : "";
  const select = (key: string): boolean =>
    key.startsWith(`${resource.storagePrefix}/${scope}`) && (name === undefined || key.endsWith(`/${name}`));
  const found: (readonly [string, JsonObject])[] = [];
  let exitCode = 0;
  for await (const { key, modRevision, decode } of snapshot.rows(select)) {
    const stored = decode();
    if (typeof stored === "string") {
      platform.console.error(printable(`cannot read ${JSON.stringify(key)}: ${stored}`));
      exitCode = 1;
      continue;
    }
    const object = resource.custom === undefined ? convertToVersion(stored, apiVersionOf(resource)) : stored;
    found.push([
      key,
      { ...object, metadata: { ...objectAt(object, "metadata"), resourceVersion: String(modRevision) } },
    ]);
  }
  if (name !== undefined && found.length === 0 && exitCode === 0)
    throw new OperationError("notFound", `${qualifiedName(resource)} "${name}" not found in ${file}`);
  const items = found.sort(([left], [right]) => (left < right ? -1 : 1)).map(([, object]) => object);
  const document = name !== undefined && items.length === 1 ? items[0] : { apiVersion: "v1", kind: "List", items };
  const columns = [...(resource.namespaced ? ["namespace"] : []), "name", "creationTimestamp"];
  const formats = {
    json: () => printableLines(exactJson(document, 2)),
    yaml: () => printableYaml(document),
    name: () => items.map((item) => printable(`${qualifiedName(resource)}/${metadataField(item, "name")}`)).join("\n"),
    table: () =>
      renderTable(
        ["NAMESPACE", "NAME", "CREATED"].slice(-columns.length),
        items.map((item) => columns.map((column) => metadataField(item, column))),
      ),
  };
  platform.console.log(formats[options.output ?? "table"]());
  return exitCode;
}

/** Exits with 1 if a row cannot be served. */
export async function snapshotCheckCommand(
  platform: Platform,
  file: string | undefined,
  options: SnapshotObjectOptions,
  signal?: AbortSignal,
): Promise<number> {
  await using snapshot = await openObjects(file, withNotes(platform, options), { signal, platform });
  const unreadable = [];
  let objects = 0;
  for await (const { key, decode } of snapshot.rows()) {
    objects += 1;
    const reason = decode();
    if (typeof reason === "string") unreadable.push({ key, reason });
  }
  const lines = [
    ...unreadable.map(({ key, reason }) => `${JSON.stringify(key)}: ${reason}`),
    `${objects} objects, ${unreadable.length} unreadable.`,
  ];
  if (unreadable.length > 0) {
    lines.push(
      file === undefined
        ? "To delete one: source etcd.env of the data directory, then `etcdctl del KEY`."
        : "`triarch snapshot restore --drop-unreadable` omits them.",
    );
  }
  platform.console.log(
    options.output === "json" ? printableJson({ objects, unreadable }) : lines.map(printable).join("\n"),
  );
  return unreadable.length > 0 || snapshot.recoveryProblem !== undefined ? 1 : 0;
}

/** Prints what changed from `file` to `other` or the running cluster, or between two points of `file`. */
export async function snapshotDiffCommand(
  platform: Platform,
  file: string,
  other: string | undefined,
  options: SnapshotObjectOptions,
  signal?: AbortSignal,
): Promise<number> {
  const { fromTime, fromRevision } = options;
  const hasTwoPoints = (fromTime ?? fromRevision) !== undefined;
  if (hasTwoPoints && other !== undefined)
    throw usageError("--from-time and --from-revision compare within one source");
  const from = withNotes(platform, { ...options, toTime: fromTime, toRevision: fromRevision, latest: false });
  await using before = await openObjects(file, hasTwoPoints ? from : withNotes(platform, options), {
    signal,
    platform,
  });
  const to = withNotes(platform, { ...options, latest: options.latest === true || !namesPoint(options) });
  await using after = await (hasTwoPoints
    ? openObjects(file, to, { signal, platform })
    : openObjects(other, from, { signal, platform }));
  const differences = await snapshotDifferences({ before, after }, options);
  platform.console.log(
    options.output === "json"
      ? printableLines(exactJson(differences, 2))
      : differences.map(renderDifference).join("\n") || "No differences.",
  );
  return options.exitCode === true && differences.length > 0 ? 1 : 0;
}

function renderDifference(difference: Difference): string {
  const { change, fields } = difference;
  const shown = (value: JsonValue | undefined): string =>
    value === undefined ? "(absent)" : exactJson(value).replace(/(?<=^.{120}).+/, "...");
  const details =
    fields?.map(({ path, before, after }) => `${path}: ${shown(before)} -> ${shown(after)}`) ??
    (change === "changed" ? ["(encrypted or unreadable)"] : []);
  return [`${{ added: "+", deleted: "-", changed: "~" }[change]} ${differenceTitle(difference)}`, ...details]
    .map(printable)
    .join("\n    ");
}
