// Writes a message with compressed names (RFC 1035, 4.1.4), which dns-packet cannot. Older versions of musl read only
// 512 bytes and never retry over TCP, so without compression they cannot resolve a name with a few CNAMEs.
import packet, { type Answer, type Question } from "dns-packet";

const headerBytes = 12;
/** Type, class and TTL. */
const recordFieldsBytes = 8;
const pointerBytes = 2;
const pointerFlag = 0xc000;
const pointerOffsetMax = 0x3fff;
/** Their data is one name. Other names in data stay whole: SRV requires that, and the rest gain little. */
const compressibleTypes = ["CNAME", "NS", "PTR"];

const sectionIndexes = { answers: 1, authorities: 2, additionals: 3 } as const;

type Section = keyof typeof sectionIndexes;

/** Questions must be added first, then the sections in order. */
export class MessageWriter {
  readonly #header = Buffer.alloc(headerBytes);
  readonly #parts: Buffer[] = [this.#header];
  /** Where each name, and each of its suffixes, was first written. Case is kept, as some clients compare it. */
  readonly #offsets = new Map<string, number>();
  /** The last owner that was written as a pointer alone. Most answers have one owner. */
  #owner: { readonly name: string; readonly pointer: Buffer } | undefined;
  #size = headerBytes;

  addQuestion(question: Question): void {
    const plain = packet.encode({ questions: [question] }).subarray(headerBytes);
    const nameBytes = nameLength(plain);
    const name = this.#compress(plain.subarray(0, nameBytes), this.#size, this.#offsets);
    this.#append([name, plain.subarray(nameBytes)], 0);
  }

  /** @returns false, and changes nothing, if the message would exceed `bytesMax` */
  addRecord(section: Section, record: Answer, bytesMax: number): boolean {
    const known = this.#owner?.name === record.name ? this.#owner.pointer : undefined;
    const encoded = packet.encode({ answers: [known === undefined ? record : { ...record, name: "." }] });
    const plain = encoded.subarray(headerBytes);
    const nameBytes = nameLength(plain);
    const added = new Map<string, number>();
    const owner = known ?? this.#compress(plain.subarray(0, nameBytes), this.#size, added);
    const fields = plain.subarray(nameBytes, nameBytes + recordFieldsBytes + 2);
    const plainData = plain.subarray(nameBytes + fields.length);
    const dataOffset = this.#size + owner.length + fields.length;
    const data = compressibleTypes.includes(record.type) ? this.#compress(plainData, dataOffset, added) : plainData;
    if (dataOffset + data.length > bytesMax) return false;
    fields.writeUInt16BE(data.length, recordFieldsBytes);
    for (const [name, offset] of added) this.#offsets.set(name, offset);
    if (owner.length === pointerBytes) this.#owner = { name: record.name, pointer: owner };
    this.#append([owner, fields, data], sectionIndexes[section]);
    return true;
  }

  /** @param flags the header's second word, including the response bit */
  finish(id: number, flags: number): Buffer {
    this.#header.writeUInt16BE(id, 0);
    this.#header.writeUInt16BE(flags, 2);
    return Buffer.concat(this.#parts);
  }

  #append(pieces: readonly Buffer[], sectionIndex: number): void {
    const countOffset = 4 + 2 * sectionIndex;
    this.#header.writeUInt16BE(this.#header.readUInt16BE(countOffset) + 1, countOffset);
    this.#parts.push(...pieces);
    for (const { length } of pieces) this.#size += length;
  }

  /** Replaces the longest known suffix with a pointer, and notes the new suffixes in `added`. */
  #compress(name: Buffer, offset: number, added: Map<string, number>): Buffer {
    for (let start = 0; name.readUInt8(start) !== 0; start += name.readUInt8(start) + 1) {
      const suffix = name.toString("latin1", start);
      const known = this.#offsets.get(suffix) ?? added.get(suffix);
      if (known !== undefined) {
        const compressed = Buffer.concat([name.subarray(0, start), Buffer.alloc(pointerBytes)]);
        compressed.writeUInt16BE(pointerFlag | known, start);
        return compressed;
      }
      if (offset + start <= pointerOffsetMax) added.set(suffix, offset + start);
    }
    return name;
  }
}

/** Of the uncompressed name at the start of `bytes`. */
function nameLength(bytes: Buffer): number {
  let offset = 0;
  while (bytes.readUInt8(offset) !== 0) offset += bytes.readUInt8(offset) + 1;
  return offset + 1;
}
