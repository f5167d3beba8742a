import t from "tap";
import { announcementOf } from "../../src/announcer/announcement.ts";

const mac = "02:00:00:00:00:01";

t.test("a gratuitous ARP request names the address as sender and as target", async (t) => {
  const { etherType, destination, payload } = announcementOf("192.0.2.100", mac);
  t.strictSame([etherType, destination.toString("hex")], [0x0806, "ffffffffffff"]);
  t.equal(payload.toString("hex"), ["0001080006040001", "020000000001c0000264", "000000000000c0000264"].join(""));
});

t.test("a neighbor advertisement overrides, and has a valid checksum", async (t) => {
  const { etherType, payload } = announcementOf("2001:db8::100", mac);
  const [address, allNodes] = ["20010db8000000000000000000000100", "ff020000000000000000000000000001"];
  t.equal(etherType, 0x86dd);
  t.match(
    payload.toString("hex"),
    new RegExp(`^6000000000203aff${address}${allNodes}8800....20000000${address}0201020000000001$`),
  );
  let sum = 0x20 + 0x3a;
  for (let offset = 8; offset < payload.length; offset += 2) sum += payload.readUInt16BE(offset);
  t.equal(sum % 0xffff, 0);
});
