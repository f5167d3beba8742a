export { capture, type Capture } from "./points/capture.ts";
export { whilePaused } from "./points/pause.ts";
export { archiveFiles, compareTrees, pointFolder } from "./points/reading.ts";
export { expiredPoints } from "./points/retention.ts";
export {
  createData,
  discard,
  plainHome,
  pooledHome,
  publish,
  removeLeftovers,
  timesIn,
  type Home,
} from "./pool/home.ts";
export { Pool } from "./pool/pool.ts";
export { inodesMaxOf } from "./pool/quotas.ts";
export { shortageOf, spareBytesOf, type Shortage } from "./pool/space-plan.ts";
export { Program, runProgram, script } from "./programs/program.ts";
export { hasVolumeFailure, VolumeError } from "./programs/volume-error.ts";
export { failureText } from "./restic/relay.ts";
export { Repository, type RepositoryClient } from "./restic/repository.ts";
export { findRestic, runRestic } from "./restic/restic.ts";
export { Staging } from "./restore/staging.ts";
export { Switcher, type Replaced, type Switch } from "./restore/switch.ts";
export { readRecord, writeRecord, type CopyRecord, type Update } from "./standby/copy-record.ts";
export { Inbox } from "./standby/inbox.ts";
export { dropClones, isUnchangedSince, Outbox, type Changes, type ChangeSource } from "./standby/outbox.ts";
export { addStandby, listShelf, moveShelved, removeShelved, type Place, type Shelved } from "./standby/shelf.ts";
