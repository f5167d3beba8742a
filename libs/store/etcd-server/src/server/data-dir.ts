import { join } from "node:path";

/** The paths of a member's files. The Raft log, which includes the member's vote, is `wal/` in `root`. */
export interface MemberDataDir {
  readonly root: string;
  /** LevelDB with every row and the applied index. */
  readonly database: string;
  /** A snapshot that is still being received. It is removed at startup. */
  readonly incoming: string;
  /** A completely received snapshot that is about to replace the database. Startup finishes the replacement. */
  readonly ready: string;
  /** The database that a reseed replaced, kept until the next start. */
  readonly damaged: string;
  /** Marks the database for replacement by a peer's snapshot at the next start. */
  readonly reseedMark: string;
  /** Keeps a member whose disk was reverted from starting. */
  readonly abandonedMark: string;
  /** The saved progress of periodic compaction. */
  readonly compactionProgress: string;
  /** The plaintext of a backup while it is verified and encrypted. */
  readonly backupScratch: string;
  /** Empty files that hold disk space. They may be deleted. */
  readonly ballast: string;
  readonly log: string;
}

export function memberDataDir(dataDir: string): MemberDataDir {
  const root = join(dataDir, "member");
  return {
    root,
    database: join(root, "db"),
    incoming: join(root, "db.incoming"),
    ready: join(root, "db.ready"),
    damaged: join(root, "db.damaged"),
    reseedMark: join(root, "reseed.json"),
    abandonedMark: join(root, "abandoned.json"),
    compactionProgress: join(root, "compaction.json"),
    backupScratch: join(root, "backup.scratch"),
    ballast: join(root, "ballast"),
    log: join(root, "wal"),
  };
}
