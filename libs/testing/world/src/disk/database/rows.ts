/** A key has one character for each byte, so strings compare as LevelDB's keys do. No value means a deletion. */
export interface Change {
  readonly key: string;
  readonly value: Uint8Array | undefined;
}

export interface Row extends Change {
  readonly value: Uint8Array;
}

/** Rows in key order. The first change after a snapshot copies the array. */
export class Rows {
  sizeBytes = 0;
  #rows: Row[] = [];
  #isShared = false;

  get(key: string): Uint8Array | undefined {
    return valueIn(this.#rows, key);
  }

  snapshot(): readonly Row[] {
    this.#isShared = true;
    return this.#rows;
  }

  apply({ key, value }: Change): void {
    if (this.#isShared) this.#rows = [...this.#rows];
    this.#isShared = false;
    const index = lowerBound(this.#rows, key);
    const added = value === undefined ? [] : [{ key, value }];
    const [removed] = this.#rows.splice(index, this.#rows[index]?.key === key ? 1 : 0, ...added);
    this.sizeBytes += sizeOf(added[0]) - sizeOf(removed);
  }
}

export function valueIn(rows: readonly Row[], key: string): Uint8Array | undefined {
  const row = rows[lowerBound(rows, key)];
  return row?.key === key ? row.value : undefined;
}

/** @returns the index of the first row whose key is not less than `key` */
export function lowerBound(rows: readonly Row[], key: string): number {
  let [low, high] = [0, rows.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if ((rows[middle]?.key ?? key) < key) low = middle + 1;
    else high = middle;
  }
  return low;
}

export function keyOf(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString("latin1");
}

function sizeOf(row: Row | undefined): number {
  return row === undefined ? 0 : row.key.length + row.value.length;
}
