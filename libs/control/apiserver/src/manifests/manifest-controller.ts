// Keeps the files of a directory applied. Every server that has one runs this loop; plan-manifests.ts has the rules.
import { isDeepStrictEqual } from "node:util";
import { resources } from "@triarch/api";
import type { Platform } from "@triarch/platform";
import type { Logger } from "@triarch/telemetry";
import { pauseWhenDue } from "../request/pause.ts";
import type { Handle } from "../request/raw-request.ts";
import type { CustomResources } from "../resources/custom-resources.ts";
import { IngressLabeller } from "./ingress-labeller.ts";
import { ingressManifest, type IngressOptions } from "./ingress-manifest.ts";
import { JobRunner } from "./job-runner.ts";
import { ManifestDirectory, type ManifestFile, type Scan } from "./manifest-directory.ts";
import { ingressFile, ManifestRecords, type RecordParts } from "./manifest-records.ts";
import { ObjectApplier, ServedKinds } from "./object-applier.ts";
import type { ObjectReference } from "./parse-manifest.ts";
import {
  heldFiles,
  type Inventory,
  isJob,
  phaseOf,
  planFile,
  referenceText,
  type ServerReport,
} from "./plan-manifests.ts";
import { ownLabel } from "./traefik.ts";

export interface ManifestOptions {
  readonly directory?: string | undefined;
  /** Absent: the objects of the built-in ingress are left as they are. */
  readonly ingress?: IngressOptions | undefined;
  /** The interval between passes. Default: 2 s. */
  readonly periodMs?: number | undefined;
  /** How long a new version of a file must be fully applied before the objects that it dropped are deleted. Default: 30 s. */
  readonly pruneDelayMs?: number | undefined;
}

export interface ManifestParts extends RecordParts {
  readonly server: string;
  /** The names of the store's members. */
  readonly members: () => Promise<readonly string[]>;
  readonly customResources: CustomResources;
  readonly handle: Handle;
  readonly logger: Logger;
  readonly signal: AbortSignal;
}

type ValidFile = Extract<ManifestFile, { readonly kind: "valid" }>;

/** A file whose version on this server is the one in effect. */
interface ActiveFile {
  readonly file: ValidFile;
  readonly inventory: Inventory;
}

/** The first file by name that holds each object. */
type Owners = ReadonlyMap<string, { readonly path: string; readonly object: ObjectReference }>;

const reportedProblemsMax = 100;
const problemLengthMax = 1_000;

export class ManifestController {
  readonly #platform: Platform;
  readonly #options: {
    readonly directory: string | undefined;
    readonly periodMs: number;
    readonly pruneDelayMs: number;
  };
  readonly #parts: ManifestParts;
  readonly #directory: ManifestDirectory | undefined;
  /** Undefined once it is turned off and its objects are gone. */
  #ingress: ManifestFile | undefined;
  readonly #records: ManifestRecords;
  readonly #applier: ObjectApplier;
  readonly #jobs: JobRunner;
  readonly #labeller: IngressLabeller;
  readonly #appliedSinceMs = new WeakMap<ValidFile, number>();
  /** The problems of the current pass, by path. */
  #problems = new Map<string, string[]>();
  #logged: readonly string[] = [];

  constructor(
    platform: Platform,
    { directory, ingress, periodMs = 2_000, pruneDelayMs = 30_000 }: ManifestOptions,
    parts: ManifestParts,
  ) {
    this.#platform = platform;
    this.#options = { directory, periodMs, pruneDelayMs };
    this.#parts = parts;
    this.#directory = directory === undefined ? undefined : new ManifestDirectory(platform, directory);
    this.#ingress = ingress && ingressManifest(ingress);
    this.#records = new ManifestRecords(parts);
    this.#applier = new ObjectApplier(platform, { ...parts, retryDelayMs: periodMs });
    this.#jobs = new JobRunner(this.#applier, this.#records);
    this.#labeller = new IngressLabeller(parts.store, this.#applier);
  }

  /** Resolves once the signal has aborted, or nothing is left to keep applied. */
  async run(): Promise<void> {
    const { signal, logger } = this.#parts;
    let lastFailure = "";
    while (!signal.aborted && (this.#directory ?? this.#ingress) !== undefined) {
      try {
        await this.#pass();
        lastFailure = "";
      } catch (error) {
        const failure = String(error);
        if (!signal.aborted && failure !== lastFailure)
          logger.warn({ error: failure }, "cannot apply the manifests; retrying");
        lastFailure = failure;
      }
      await this.#platform.timers.sleep(this.#options.periodMs, { signal }).catch(() => undefined);
    }
  }

  async #pass(): Promise<void> {
    const { server, signal, customResources } = this.#parts;
    this.#problems = new Map();
    const scan = new Map(await this.#directory?.scan(signal));
    if (this.#ingress !== undefined) scan.set(ingressFile, this.#ingress);
    signal.throwIfAborted();
    let records = await this.#records.read();
    const previous = records.reports.find((report) => report.server === server);
    const files = heldFiles(scan, previous?.files ?? {});
    if (!isDeepStrictEqual(files, previous?.files)) {
      await this.#records.writeReport({ server, files, problems: previous?.problems ?? [] });
      records = await this.#records.read();
    }
    const reports = await this.#reportsOfMembers(records.reports);
    const inventories = new Map(records.inventories);
    const active = await this.#activate(scan, reports, inventories);
    const kinds = new ServedKinds([...resources, ...(await customResources.all())]);
    const held = [...inventories.values()].filter(({ file }) =>
      reports.some((report) => Object.hasOwn(report.files, file)),
    );
    const applicable = await this.#withIngressesLabelled(await this.#withoutRivals(active, kinds));
    await this.#apply(applicable, kinds, ownersOf(held, kinds));
    for (const file of active) await this.#prune(file, kinds, () => this.#wantedKeys(held, scan, kinds));
    const problems = this.#problemLines();
    if (!isDeepStrictEqual(problems, previous?.problems ?? []))
      await this.#records.writeReport({ server, files, problems });
    const { objects, obsolete } = active.find(({ inventory }) => inventory.file === ingressFile)?.inventory ?? {};
    if (objects?.length === 0 && obsolete?.length === 0) this.#ingress = undefined;
  }

  /** Beside a Traefik of the user's own, ours would serve the same Ingresses, so none of it is applied. */
  async #withoutRivals(active: readonly ActiveFile[], kinds: ServedKinds): Promise<readonly ActiveFile[]> {
    const ingress = active.find(({ inventory }) => inventory.file === ingressFile);
    for (const object of ingress?.file.objects ?? []) {
      if (!(await this.#applier.isForeign(object, kinds))) continue;
      const remedy = "remove that installation, or run `triarch config set ingress none`";
      this.#report(ingressFile, `${referenceText(object)} belongs to another Traefik; ${remedy}`);
      return active.filter((file) => file !== ingress);
    }
    return active;
  }

  /** Traefik is not installed or changed while it would serve an Ingress without one of its restrictions. */
  async #withIngressesLabelled(active: readonly ActiveFile[]): Promise<readonly ActiveFile[]> {
    const ingress = active.find(({ inventory }) => inventory.file === ingressFile);
    if (ingress === undefined || ingress.file.objects.length === 0) return active;
    const problems = await this.#labeller.label();
    for (const problem of problems) this.#report(ingressFile, problem);
    return problems.length === 0 ? active : active.filter((file) => file !== ingress);
  }

  /** The report of a server that is down still counts; that of a removed one is deleted. */
  async #reportsOfMembers(reports: readonly ServerReport[]): Promise<readonly ServerReport[]> {
    const members = new Set([this.#parts.server, ...(await this.#parts.members())]);
    for (const { server } of reports) if (!members.has(server)) await this.#records.deleteReport(server);
    return reports.filter(({ server }) => members.has(server));
  }

  /** Stores the inventory of each version that takes effect, and updates `inventories`. */
  async #activate(
    scan: Scan,
    reports: readonly ServerReport[],
    inventories: Map<string, Inventory>,
  ): Promise<ActiveFile[]> {
    const active: ActiveFile[] = [];
    for (const [path, file] of scan) {
      if (file.kind === "invalid") this.#report(path, file.problem);
      if (file.kind !== "valid") continue;
      const stored = inventories.get(path);
      const { inventory, disagreement } = planFile({ ...file, file: path }, reports, stored);
      // The servers get a setting or a version one at a time, and `status` shows how far that has come.
      if (disagreement !== undefined && path !== ingressFile) this.#report(path, disagreement);
      if (inventory === undefined) continue;
      if (!isDeepStrictEqual(inventory, stored) && !(await this.#records.writeInventory(inventory, stored))) continue;
      inventories.set(path, inventory);
      active.push({ file, inventory });
    }
    return active;
  }

  async #apply(active: readonly ActiveFile[], kinds: ServedKinds, owners: Owners): Promise<void> {
    const all = active.flatMap(({ file, inventory }) => file.objects.map((object) => ({ inventory, object })));
    const pause = pauseWhenDue(this.#platform);
    for (const { inventory, object } of all.sort((left, right) => phaseOf(left.object) - phaseOf(right.object))) {
      await pause();
      this.#parts.signal.throwIfAborted();
      const path = inventory.file;
      const owner = owners.get(kinds.keyOf(object)) ?? { path, object };
      const problem =
        owner.object.digest === object.digest
          ? await (isJob(object) ? this.#jobs.run(object, inventory, kinds) : this.#applier.apply(object, kinds))
          : `${owner.path} defines it differently, and is applied instead; keep one definition`;
      if (problem !== undefined) this.#report(path, `${referenceText(object)}: ${problem}`);
    }
  }

  /** An object that moves to another file is not obsolete, even if that file is not in effect yet. */
  #wantedKeys(held: readonly Inventory[], scan: Scan, kinds: ServedKinds): ReadonlySet<string> {
    const lists = [...held, ...[...scan.values()].filter((file) => file.kind === "valid")];
    return new Set(lists.flatMap(({ objects }) => objects.map((object) => kinds.keyOf(object))));
  }

  async #prune(
    { file, inventory }: ActiveFile,
    kinds: ServedKinds,
    wantedKeys: () => ReadonlySet<string>,
  ): Promise<void> {
    const { clock, logger, signal } = this.#parts;
    const path = inventory.file;
    if (this.#problems.has(path)) return void this.#appliedSinceMs.delete(file);
    const sinceMs = this.#appliedSinceMs.get(file) ?? clock.monotonicMs();
    if (!this.#appliedSinceMs.has(file))
      logger.info({ file: path, objects: file.objects.length }, "applied a manifest");
    this.#appliedSinceMs.set(file, sinceMs);
    if (inventory.obsolete.length === 0) return;
    if (file.mayBeTruncated) {
      return this.#report(
        path,
        "ends without a line break and may be truncated, so nothing is pruned; end its last line",
      );
    }
    if (clock.monotonicMs() - sinceMs < this.#options.pruneDelayMs) return;
    const wanted = wantedKeys();
    const obsolete: ObjectReference[] = [];
    for (const object of inventory.obsolete.toSorted((left, right) => phaseOf(right) - phaseOf(left))) {
      signal.throwIfAborted();
      if (wanted.has(kinds.keyOf(object))) continue;
      if (path === ingressFile && (await this.#applier.isForeign({ ...object, replaces: ownLabel }, kinds))) continue;
      const outcome = await this.#applier.prune(object, kinds);
      const fields = { file: path, object: referenceText(object) };
      if (outcome === "deleted") logger.info(fields, "pruned an object that left its manifest");
      else if (outcome === "kept") logger.info(fields, "kept an object that left its manifest");
      else if (outcome instanceof Error) {
        obsolete.push(object);
        this.#report(path, `cannot prune ${referenceText(object)}: ${outcome.message}`);
      }
    }
    await this.#records.writeInventory({ ...inventory, obsolete }, inventory);
  }

  #report(path: string, problem: string): void {
    const problems = this.#problems.get(path) ?? [];
    problems.push(problem.slice(0, problemLengthMax));
    this.#problems.set(path, problems);
  }

  /** One line for each file. New ones are logged. */
  #problemLines(): readonly string[] {
    const lines = [...this.#problems].slice(0, reportedProblemsMax).map(([path, [first, ...others]]) => {
      const more = others.length === 0 ? "" : ` (and ${others.length} more)`;
      return `${path || this.#options.directory}: ${first}${more}`;
    });
    for (const problem of lines) {
      if (!this.#logged.includes(problem)) this.#parts.logger.warn({ problem }, "a manifest is not fully applied");
    }
    this.#logged = lines;
    return lines;
  }
}

function ownersOf(held: readonly Inventory[], kinds: ServedKinds): Owners {
  const owners = new Map<string, { readonly path: string; readonly object: ObjectReference }>();
  for (const { file: path, objects } of held.toSorted((left, right) => (left.file < right.file ? -1 : 1))) {
    for (const object of objects) {
      const key = kinds.keyOf(object);
      if (!owners.has(key)) owners.set(key, { path, object });
    }
  }
  return owners;
}
