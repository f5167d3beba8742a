// Which names survive encoding. dns-packet writes whatever it is given: a label of 200 bytes gets the length byte 0xc8,
// which a client reads as a compression pointer, and an empty label ends the name early.
import type { Answer } from "dns-packet";

const labelBytesMax = 63;
/** 255 on the wire, with the first length byte and the root label. */
const nameBytesMax = 253;

/** Nearly every name, which one match checks whole. */
const plainName = /^[\w-]{1,63}(?:\.[\w-]{1,63})*\.?$/;

/** The fields of dns-packet's record data that hold a name. */
const nameFields = ["target", "exchange", "mname", "rname", "replacement", "signersName", "nextDomain"];
const typesWithNameAsData = ["CNAME", "DNAME", "NS", "PTR"];

export function isEncodableName(name: string): boolean {
  if (name === "" || name === "." || (name.length <= nameBytesMax && plainName.test(name))) return true;
  const relative = name.endsWith(".") ? name.slice(0, -1) : name;
  // The encoder removes a dot next to any line terminator. U+FFFD stands for bytes that were not UTF-8.
  if (Buffer.byteLength(relative) > nameBytesMax || /[\n\r\u2028\u2029\ufffd]/.test(relative)) return false;
  return relative.split(".").every((label) => label !== "" && Buffer.byteLength(label) <= labelBytesMax);
}

/** Whether the record's owner, and every name in its data, can be encoded. */
export function hasEncodableNames(record: Answer): boolean {
  const data: unknown = "data" in record ? record.data : undefined;
  const isStructured = typeof data === "object" && data !== null && !Buffer.isBuffer(data);
  const fields = isStructured ? Object.entries(data).filter(([field]) => nameFields.includes(field)) : [];
  const names = typesWithNameAsData.includes(record.type) ? [data] : fields.map(([, value]): unknown => value);
  return [record.name, ...names].every((name) => typeof name === "string" && isEncodableName(name));
}
