import type { DatabaseOptions as LevelOptions, Level } from "level";

/** The types of `level` omit what its browser version lacks. */
export type Database = Level<Uint8Array, Uint8Array> & {
  compactRange(start: Uint8Array, end: Uint8Array): Promise<void>;
};

export type DatabaseOptions = LevelOptions<Uint8Array, Uint8Array>;

/** LevelDB reads and writes its files itself, so it is a port beside `Files`. */
export interface Databases {
  /** Locks the directory's file LOCK until the database is closed. @throws the errors of `level` */
  open(directory: string, options?: DatabaseOptions): Promise<Database>;
}

export const systemDatabases: Databases = {
  async open(directory, options = {}) {
    const { Level } = await import("level");
    const database = new Level<Uint8Array, Uint8Array>(directory, options) as Database;
    await database.open();
    return database;
  },
};
