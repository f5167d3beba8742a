import t from "tap";
import { parseTime } from "../src/point-options.ts";

const now = { nowMs: Date.parse("2026-12-26T14:00:00Z"), zone: "Europe/Berlin" };

t.test("times as people type them", async (t) => {
  const expected = {
    "2026-12-26T13:03:00.250Z": "2026-12-26T13:03:00.250Z",
    "2026-12-26t08:03:00-05:00": "2026-12-26T13:03:00.000Z",
    "2026-12-26 13:03 UTC": "2026-12-26T13:03:00.000Z",
    " 2026-07-01 14:03:05 ": "2026-07-01T12:03:05.000Z",
    "2026-12-25": "2026-12-24T23:00:00.000Z",
    "14:03": "2026-12-26T13:03:00.000Z",
    "10m ago": "2026-12-26T13:50:00.000Z",
    "1 hour 30 minutes ago": "2026-12-26T12:30:00.000Z",
  };
  for (const [text, time] of Object.entries(expected))
    t.equal(new Date(parseTime(text, now).atMs).toISOString(), time, text);
  t.match(parseTime("14:03", now).assumption, "assuming Europe/Berlin (+01:00)");
  for (const text of ["", "yesterday", "2026-02-30T00:00:00Z", "12/26/2026", "25:00", "10 ago"])
    t.throws(() => parseTime(text, now), /not a valid time/, text);
  t.throws(() => parseTime("2026-10-25 02:30", now), /clocks of Europe\/Berlin change/);
  t.throws(() => parseTime("2026-12-26T15:00:00Z", now), /in the future/);
});
