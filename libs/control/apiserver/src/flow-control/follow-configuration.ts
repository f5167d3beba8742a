// Applies the stored flow schemas and priority levels to this server, and restores built-in ones that have drifted.
// Every server does both; the writes are idempotent.
import type { ResourceInfo } from "@triarch/api";
import { type JsonObject, StatusError } from "@triarch/apimachinery";
import type { Timer, Timers } from "@triarch/base";
import type { Logger } from "@triarch/telemetry";
import { ensureFlowControl, serverUser, tryEnsure } from "../bootstrap/bootstrap.ts";
import { flowControlManager } from "../bootstrap/flow-control.ts";
import { isReadable, followResource, type ResourceFollower } from "@triarch/api-storage";
import type { Registry } from "../registry/registry.ts";
import { updateObject } from "../registry/update.ts";
import { type BuiltInObjects, builtInObjects, configurationOf } from "./built-in-configuration.ts";
import type { Fairness } from "./fairness.ts";
import { corrected, planRepair } from "./repair-plan.ts";

export interface FollowConfigurationOptions {
  readonly registry: Registry;
  readonly fairness: Pick<Fairness, "configure">;
  readonly timers: Timers;
  readonly logger: Logger;
}

export interface ConfigurationFollower {
  /** Resolves after any write in flight has finished. */
  close(): Promise<void>;
}

/** Minimum time between rounds of writes, so that servers with different defaults do not fight in a tight loop. */
const repairIntervalMs = 1_000;

export function followConfiguration(options: FollowConfigurationOptions): ConfigurationFollower {
  return new Follower(options);
}

class Follower implements ConfigurationFollower {
  readonly #options: FollowConfigurationOptions;
  readonly #schemas = builtInObjects("flowschemas");
  readonly #levels = builtInObjects("prioritylevelconfigurations");
  readonly #followers: readonly ResourceFollower[];
  #isDirty = false;
  #running: Promise<void> | undefined;
  #pause: Timer | undefined;
  #isClosed = false;

  constructor(options: FollowConfigurationOptions) {
    this.#options = options;
    const { store } = options.registry;
    const onChange = (): void => this.#changed();
    this.#followers = [this.#schemas, this.#levels].map(({ resource }) =>
      followResource(store, resource, onChange, { platform: options.registry.platform }),
    );
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#pause?.cancel();
    for (const follower of this.#followers) follower.close();
    await this.#running;
  }

  /** At most one sync runs at a time. Changes that arrive during it cause one more. */
  #changed(): void {
    this.#isDirty = true;
    if (this.#isClosed) return;
    this.#running ??= this.#run().finally(() => {
      this.#running = undefined;
      // A change arrived after the last sync.
      if (this.#isDirty) this.#changed();
    });
  }

  async #run(): Promise<void> {
    // Batch the events that arrive in the same turn of the event loop.
    await this.#options.timers.nextTurn();
    while (this.#isDirty && !this.#isClosed) {
      this.#isDirty = false;
      try {
        await this.#sync();
      } catch (error) {
        if (this.#isClosed) return;
        this.#options.logger.warn({ error }, "failed to watch flow schemas and priority levels");
        this.#pauseRepairs();
      }
    }
  }

  async #sync(): Promise<void> {
    const { registry, fairness } = this.#options;
    const list = async ({ resource }: BuiltInObjects): Promise<readonly JsonObject[]> =>
      (await registry.store.list(resource, { resourceVersion: "0" })).items
        .filter(isReadable)
        .map((item) => item.object());
    const [schemas, levels] = [await list(this.#schemas), await list(this.#levels)];
    const configuration = configurationOf(schemas, levels);
    fairness.configure(configuration.schemas, configuration.levels);
    if (this.#pause !== undefined) return;
    const changes = [this.#repair(this.#levels, levels), this.#repair(this.#schemas, schemas)];
    if ((await Promise.all(changes)).includes(true)) this.#pauseRepairs();
  }

  #pauseRepairs(): void {
    this.#pause ??= this.#options.timers.after(repairIntervalMs, () => {
      this.#pause = undefined;
      this.#changed();
    });
  }

  /** @returns whether something was written */
  async #repair({ resource, objects: builtIn }: BuiltInObjects, stored: readonly JsonObject[]): Promise<boolean> {
    const { registry } = this.#options;
    const { isMissing, drifted } = planRepair(builtIn, stored);
    if (isMissing) await Promise.all(ensureFlowControl(registry, tryEnsure));
    for (const name of drifted) {
      const wanted = builtIn.find((object) => (object["metadata"] as JsonObject)["name"] === name) as JsonObject;
      await correct(registry, resource, wanted, name);
    }
    return isMissing || drifted.length > 0;
  }
}

async function correct(registry: Registry, resource: ResourceInfo, wanted: JsonObject, name: string): Promise<void> {
  const by = { user: serverUser, fieldManager: flowControlManager, subresource: "", dryRun: false, warnings: [] };
  try {
    await updateObject(registry, {
      ...by,
      resource,
      namespace: "",
      name,
      target: "main",
      createIfAbsent: false,
      produce: (current) => corrected(wanted, current ?? wanted),
    });
  } catch (error) {
    // The object was deleted concurrently, which triggers another sync.
    if (!(error instanceof StatusError) || error.status.reason !== "NotFound") throw error;
  }
}
