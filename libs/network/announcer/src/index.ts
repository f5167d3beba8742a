export { announceAddress } from "./announce.ts";
export type { AnnouncedAddress } from "./announce.ts";
export { AnnounceError } from "./errors.ts";
export type { AnnounceFailure } from "./errors.ts";
