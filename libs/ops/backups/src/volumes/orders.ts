// What the API thread sends to its gateway. The API thread has authorized the request, and the gateway reads no store.
import { failure, StatusError, type CopyCommit, type VolumeShape } from "@triarch/apimachinery";
import type { VolumeSource } from "../policy/volumes.ts";
import type { Copy, ResticTarget } from "./names.ts";
import type { VolumeRetention } from "./retention.ts";

/** One cluster's repositories in one destination. */
export interface Place extends VolumeSource {
  /** A directory is used only while this is mounted. */
  readonly mountPoint?: string | undefined;
  /** A directory is used only if it is on a network file system. */
  readonly isRemote?: boolean | undefined;
}

/** A repository is read from the first that has it. */
export interface Places {
  readonly own: Place | undefined;
  /** Never written to. */
  readonly sources: readonly Place[];
  /** A source also serves while `own` fails. Never for a save, which must not take a source's index for its own. */
  readonly skipsFailures: boolean;
}

export interface Keys {
  readonly volumeKeys: readonly { readonly name: string; readonly secret: string }[];
  /** Those of the recovery files. */
  readonly recipients: readonly string[];
  /** The cluster has no key for its backups, so they are plaintext and carry no keyring. */
  readonly isPlain: boolean;
}

/** The files that `restic init` writes, in Base64 by their names, and the volume key of their password. */
export interface NewRepository {
  readonly keyName: string;
  readonly files: Readonly<Record<string, string>>;
}

export interface OpenRepository {
  readonly password: string;
  /** Newest first. */
  readonly copies: readonly Copy[];
  readonly isOwn: boolean;
}

export interface ListedRepository {
  readonly name: string;
  readonly copies: readonly Copy[];
  readonly shape: VolumeShape | undefined;
}

export interface OwnRepository {
  readonly place: Place;
  readonly repository: string;
}

export interface Upkeep extends OwnRepository {
  readonly keys: Keys;
  /** Absent: nothing is deleted. */
  readonly retention?: VolumeRetention | undefined;
  readonly isClaimed: boolean;
}

/** Each is a POST of JSON to `/NAME`. */
export interface GatewayCalls {
  /** `ownCopies` is absent unless the own destination has responded. `maySeal` marks a save, which renews `password.age` and checks for deleted folders. */
  open(order: Places & { readonly repository: string; readonly keys: Keys; readonly maySeal: boolean }): Promise<{
    readonly found?: OpenRepository | undefined;
    readonly ownCopies?: readonly Copy[] | undefined;
  }>;
  /** Writes nothing. */
  prepare(order: OwnRepository & { readonly keys: Keys; readonly keyName: string }): Promise<NewRepository>;
  /** It may be repeated, also by two servers at once, as long as `prepared` is the same. */
  create(order: OwnRepository & { readonly keys: Keys; readonly prepared: NewRepository }): Promise<object>;
  /** @returns the newest copy */
  commit(
    order: OwnRepository & { readonly commit: CopyCommit; readonly shape?: VolumeShape | undefined },
  ): Promise<Copy>;
  claim(order: Places & { readonly claim: string }): Promise<{
    readonly location?: string | undefined;
    readonly repositories: readonly ListedRepository[];
  }>;
  repositories(order: { readonly place: Place }): Promise<readonly string[]>;
  upkeep(order: Upkeep): Promise<{ readonly removedCopies: number }>;
}

/** A request of restic goes to `resticPath`, with this as JSON in the header `orderHeader`. */
export interface ResticOrder extends Places {
  readonly repository: string;
  readonly target: ResticTarget;
  readonly mayAppend: boolean;
}

export const resticPath = "/restic";
export const orderHeader = "triarch-order";
/** restic's largest pack size, and room for the last blob and the header that it adds beyond that. */
export const objectBytesMax = (128 + 16) * 2 ** 20;
/** A request or response that moves no byte for this long is cut. */
export const silenceMsMax = 120_000;

const reasons = {
  400: "BadRequest",
  403: "Forbidden",
  404: "NotFound",
  409: "Conflict",
  413: "RequestEntityTooLarge",
  416: "BadRequest",
  429: "TooManyRequests",
  503: "ServiceUnavailable",
} as const;

export function rejection(code: keyof typeof reasons, message: string): StatusError {
  return new StatusError(failure(code, reasons[code], message));
}
