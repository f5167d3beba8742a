/// <reference lib="esnext.temporal" />
import * as fc from "fast-check";
import t from "tap";
import { parseTime } from "../src/source/point-options.ts";

const now = { nowMs: Date.parse("2026-12-26T14:00:00Z"), zone: "Europe/Berlin" };

t.test("times as people type them", async (t) => {
  const expected = {
    "2026-12-26T13:03:00.250Z": "2026-12-26T13:03:00.250Z",
    "2026-12-26t08:03:00-05:00": "2026-12-26T13:03:00.000Z",
    "2026-12-26 13:03 UTC": "2026-12-26T13:03:00.000Z",
    " 2026-07-01 14:03:05 ": "2026-07-01T12:03:05.000Z",
    "2026-12-25": "2026-12-24T23:00:00.000Z",
    "14:03": "2026-12-26T13:03:00.000Z",
    "9:03": "2026-12-26T08:03:00.000Z",
    "1:03 +13": "2026-12-26T12:03:00.000Z",
    "1 week ago": "2026-12-19T14:00:00.000Z",
    "2d3h ago": "2026-12-24T11:00:00.000Z",
    "2026-07-01 14:03:05.123456 CEST": "2026-07-01T12:03:05.123Z",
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

t.test("what could be misread is rejected", async (t) => {
  for (const zone of ["CST", "CDT", "IST", "BST", "PST", "AST", "XYZ"])
    t.throws(() => parseTime(`Fri Dec 25 14:03:00 ${zone} 2026`, now), /ambiguous or unknown/, zone);
  for (const text of [
    "9:03 GMT+01",
    "2026-12-25-05",
    "01/02/2026 9:03",
    "13:03 AM",
    "9:03 +25",
    "1 5m ago",
    "20261225",
    "1 month ago",
  ])
    t.throws(() => parseTime(text, now), /not a valid time/, text);
  t.throws(() => parseTime("Thu Dec 25 14:03:00 UTC 2026", now), /weekday/);
});

t.test("every time survives the formats of file names, date, PostgreSQL and Go", async (t) => {
  const zones = fc.constantFrom(["+00:00", "GMT"], ["+01:00", "CET"], ["-04:00", "EDT"], ["+09:30", "ACST"]);
  const roundTrip = fc.property(fc.integer({ min: 1e9, max: now.nowMs / 1000 }), zones, (seconds, [offset, name]) => {
    const instant = Temporal.Instant.fromEpochMilliseconds(seconds * 1000);
    const local = instant.toZonedDateTimeISO(offset).toPlainDateTime();
    const [weekday, day, month, year, time = ""] = new Date(`${local.toString()}Z`).toUTCString().split(/,? /);
    const twelveHour = `${local.hour % 12 || 12}${time.slice(2)} ${local.hour < 12 ? "AM" : "PM"}`;
    const [date, compactOffset] = [local.toPlainDate().toString(), offset.replace(":", "")];
    return [
      instant.toString().replaceAll(/[-:]/g, ""),
      instant.toString({ fractionalSecondDigits: 3 }).replaceAll(/[-:]/g, ""),
      `${weekday} ${month} ${String(local.day).padStart(2)} ${time} ${name} ${year}`,
      `${weekday} ${month} ${day} ${twelveHour} ${compactOffset} ${year}`,
      `${weekday} ${day} ${month} ${year} ${twelveHour} ${name}`,
      `${weekday}, ${day} ${month} ${year} ${time} ${compactOffset}`,
      `${date}T${time},000000000${offset}`,
      `${date} ${time}${offset.replace(":00", "")}`,
      `${weekday} ${month} ${day} ${time}.000 ${year} ${name}`,
      `${date} ${time} ${compactOffset} ${name}`,
      String(seconds),
    ].every((text) => parseTime(text, now).atMs === seconds * 1000);
  });
  await t.resolves(fc.assert(roundTrip, { seed: 1, numRuns: 500 }));
});
