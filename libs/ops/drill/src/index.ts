export { evaluate } from "./evaluate.ts";
export { type Evidence } from "./evidence.ts";
export { renderDrillPage } from "./report-page.ts";
export { escapeMarkup, renderJUnit, renderSummary, renderTerminal } from "./report-text.ts";
export { type DrillReport, type Figure } from "./report.ts";
export { allDrills, prepareDrills, type DrillRequest } from "./run-drills.ts";
export { scenarios } from "./scenarios.ts";
export { readThresholds } from "./thresholds.ts";
export { type Sample } from "./traffic.ts";
