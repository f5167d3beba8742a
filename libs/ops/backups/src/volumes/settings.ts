// Reads from the store and the keyring where this server saves volumes, and with which keys.
import { ignoreMissing, utf8 } from "@triarch/base";
import type { Platform } from "@triarch/platform";
import type { Installation } from "../controller/backup-store.ts";
import { readDescription } from "../controller/cluster-keys.ts";
import { withoutReplacedKeys, type RecoveryRecipient } from "../io/replaced-keys.ts";
import { backupKeyPrefix, backupKeys, decodeRecord, encodeRecord } from "../policy/records.ts";
import type { MountRecord, VolumeKeyRecord } from "../policy/records.ts";
import { backupRecordsOf, type BackupRecords } from "../policy/report.ts";
import { locationOf, volumeBackupsOf, volumeDestinationOf, volumeSourcesKey } from "../policy/volumes.ts";
import type { VolumeBackups, VolumeSourcesRecord } from "../policy/volumes.ts";
import { rejection, type Keys, type Place } from "./orders.ts";
import type { ReadKind, VolumeServer } from "./server.ts";

export interface VolumeSettings {
  readonly records: BackupRecords;
  readonly saving: VolumeBackups;
  /** It can be read even while nothing is saved. */
  readonly own: Place | undefined;
  readonly sources: readonly Place[];
}

/** The part of the supervisor's keyring that volumes need. */
interface StoredKeyring {
  readonly volumeKeys?: Keys["volumeKeys"];
  readonly recovery?: RecoveryRecipient;
}

/** restic's requests follow a change of the policy this much later. */
const cachedMsMax = 1_000;
const keyWaitMsMax = 25_000;
const keyPollMs = 250;

export class SettingsReader {
  readonly #platform: Platform;
  readonly #store: VolumeServer["store"];
  readonly #installation: Installation | undefined;
  #cached: { readonly atMs: number; readonly settings: Promise<VolumeSettings> } | undefined;

  /** @param installation undefined for a server without a supervisor, which has no keyring and saves no volume */
  constructor(platform: Platform, store: VolumeServer["store"], installation: Installation | undefined) {
    this.#platform = platform;
    this.#store = store;
    this.#installation = installation;
  }

  read(kind: ReadKind): Promise<VolumeSettings> {
    const atMs = this.#platform.clock.monotonicMs();
    if (this.#cached === undefined || kind === "linearizable" || atMs - this.#cached.atMs > cachedMsMax)
      this.#cached = { atMs, settings: this.#load({ serializable: kind === "cached" }) };
    return this.#cached.settings;
  }

  async keys({ records: { policy } }: VolumeSettings): Promise<Keys> {
    const installation = this.#installation;
    const file = installation && (await readDescription(this.#platform, installation)).files["pki/keyring.json"];
    const content = file === undefined ? undefined : await this.#platform.files.readFile(file).catch(ignoreMissing);
    const { volumeKeys = [], recovery } = decodeRecord<StoredKeyring>(content) ?? {};
    const named = [...(policy?.recipients ?? []), ...(recovery === undefined ? [] : [recovery.recipient])];
    const isPlain = installation?.isServer === false && named.length === 0 && policy?.keyFile === undefined;
    return { volumeKeys, recipients: withoutReplacedKeys(named, recovery), isPlain };
  }

  /** Requests a key from the leader if there is none that a quorum of the servers has. @throws StatusError 503 */
  async durableKey(settings: VolumeSettings, signal: AbortSignal): Promise<{ keys: Keys; keyName: string }> {
    const { clock, timers } = this.#platform;
    for (const endMs = clock.monotonicMs() + keyWaitMsMax; clock.monotonicMs() < endMs;) {
      const [row] = (await this.#store.get(backupKeys.volumeKey)).rows;
      const [keyName, keys] = [decodeRecord<VolumeKeyRecord>(row?.value)?.name, await this.keys(settings)];
      if (keyName !== undefined && keys.volumeKeys.some(({ name }) => name === keyName)) return { keys, keyName };
      if (row === undefined || keyName !== undefined) {
        const request = { key: backupKeys.volumeKey, value: encodeRecord({}) };
        await this.#store.put({ ...request, expectedModRevision: row?.modRevision ?? 0 });
      }
      await timers.sleep(keyPollMs, { signal });
    }
    throw rejection(503, "the servers have not shared the key of the volumes' backups yet; see `triarch status`");
  }

  async #load(options: { readonly serializable: boolean }): Promise<VolumeSettings> {
    const [{ rows }, stored, { name: member }] = await Promise.all([
      this.#store.list(backupKeyPrefix, options),
      this.#store.get(volumeSourcesKey, options),
      this.#store.status(),
    ]);
    const records = backupRecordsOf(rows.map((row) => ({ ...row, key: utf8(row.key) })));
    if (this.#installation === undefined)
      return { records, saving: { reason: "noDestination" }, own: undefined, sources: [] };
    const { clusterId, isServer, directory: ownDirectory } = this.#installation;
    const saving = volumeBackupsOf(records, { isServer, ownDirectory });
    const destination = volumeDestinationOf(records.policy, ownDirectory);
    let own: Place | undefined = destination && { destination, clusterId };
    if (destination?.kind === "directory") {
      const mountOf = (name: string) => rows.find(({ key }) => key === backupKeys.mount(name, destination.path));
      const { mountPoint } = decodeRecord<MountRecord>((mountOf(member) ?? mountOf(""))?.value) ?? {};
      own = { destination, clusterId, mountPoint, isRemote: isServer && saving.location !== undefined };
    }
    const identityOf = (place: Place): string => {
      const endpoint = place.destination.kind === "bucket" ? place.destination.s3.endpoint : undefined;
      return [place.clusterId, locationOf(place.destination), endpoint].join();
    };
    const sources = decodeRecord<VolumeSourcesRecord>(stored.rows[0]?.value)?.sources ?? [];
    return {
      records,
      saving,
      own,
      sources: sources.filter((source) => !own || identityOf(source) !== identityOf(own)),
    };
  }
}
