// Drill reports as one HTML page, without scripts or external resources.
import { renderChart } from "./report-chart.ts";
import { escapeMarkup } from "./report-text.ts";
import { figureRows, type DrillCheck, type DrillReport } from "./report.ts";

const colours = {
  leader: "#1f6feb",
  follower: "#a8c7f5",
  learner: "#a371f7",
  "no-leader": "#e3b341",
  unreachable: "#57606a",
  fault: "#cf222e",
  recovery: "#2da44e",
  write: "#bc4c00",
  read: "#1b7c83",
};

const style = `
body { font: 14px/1.45 system-ui, sans-serif; color: #1f2328; background: #fff; max-width: 980px; margin: 24px auto; padding: 0 16px }
h1, h2 { margin-bottom: 0 } section { margin-top: 28px } p { color: #57606a; margin: 4px 0 12px } a { color: inherit }
.tables { display: grid; grid-template-columns: repeat(auto-fit, minmax(320px, 1fr)); gap: 32px; align-items: start }
table { border-collapse: collapse } th, td { text-align: left; vertical-align: top; padding: 3px 14px 3px 0; border-bottom: 1px solid #d8dee4 }
small { display: block; overflow-wrap: anywhere } .passed { color: #1a7f37 } .failed { color: #cf222e } .skipped { color: #6e7781 }
text { font-size: 12px; fill: #424a53 } rect { fill: var(--c) } .during { fill: #fff1f0 } .grid { stroke: #0002 }
.series { fill: none; stroke: var(--c); stroke-width: 1.5 } i { display: inline-block; width: 10px; height: 10px; margin: 0 4px 0 12px; background: var(--c) }
${Object.entries(colours)
  .map(([name, colour]) => `.${name} { --c: ${colour} }`)
  .join(" ")}`;

export function renderDrillPage(reports: readonly DrillReport[]): string {
  const { id = "", members = [] } = reports[0]?.cluster ?? {};
  const overview = reports.map(({ drill, result, longestGapMs }) => [
    `<a href="#${drill}">${drill}</a>`,
    badge(result),
    String(longestGapMs ?? ""),
  ]);
  return `<!doctype html>
<html lang="en"><meta charset="utf-8"><meta name="viewport" content="width=device-width">
<title>triarch drill report</title><style>${style}</style>
<h1>Drill report</h1><p>${escapeMarkup(`Cluster ${id}, members ${members.join(", ")}`)}</p>
${reports.length > 1 ? table(["Drill", "Result", "Longest write gap, ms"], overview) : ""}
${reports.map(section).join("\n")}
</html>
`;
}

function section(report: DrillReport): string {
  const legend = Object.keys(colours)
    .map((name) => `<i class="${name}"></i>${name.replace("-", " ")}`)
    .join(" ");
  const checks = report.checks.map(({ name, result, detail }) => [
    `${escapeMarkup(name)}<small class="${result}">${escapeMarkup(detail)}</small>`,
    badge(result),
  ]);
  const chart = renderChart(report);
  return `<section id="${report.drill}"><h2>${report.drill} ${badge(report.result)}</h2>
<p>${escapeMarkup(report.description)} · ${report.startedAt} · ${report.writes.acknowledged} acknowledged writes</p>
${report.unproven === undefined ? "" : `<p><b>Warning: ${escapeMarkup(report.unproven)}</b></p>`}
${chart === "" ? "" : `${chart}<p>${legend}</p>`}
<div class="tables">${table(["Check", "Result"], checks)}${table(["Measured", "Value", "Threshold"], figureRows(report))}</div></section>`;
}

function badge(result: DrillCheck["result"]): string {
  return `<b class="${result}">${result}</b>`;
}

/** @param rows cells as markup */
function table(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const row = (tag: string, cells: readonly string[]): string =>
    `<tr>${cells.map((cell) => `<${tag}>${cell}</${tag}>`).join("")}</tr>`;
  return rows.length === 0 ? "" : `<table>${row("th", head)}${rows.map((cells) => row("td", cells)).join("")}</table>`;
}
