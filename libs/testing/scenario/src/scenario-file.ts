// The text form of a scenario. The first line is the topology, and each further line is a writer, a database or a round:
//
//   cluster version=current backups=bucket
//   writer owner=job grace=0
//   rotate keys=ca & kill host=leader after=5
import { messageOf } from "@triarch/base";
import { formatChosen, parseChosen } from "./choices.ts";
import {
  databaseChoices,
  topologyChoices,
  writerChoices,
  type DatabaseSpec,
  type Scenario,
  type Step,
  type Topology,
  type WriterSpec,
} from "./scenario.ts";
import { parseStatements } from "./script/parse.ts";
import { conflict, kindOf } from "./steps/kinds.ts";

export function formatStep({ kind, parameters }: Step): string {
  return [kind, ...formatChosen(parameters)].join(" ");
}

export function formatScenario({ topology, writers, databases, rounds, script }: Scenario): string {
  if (script !== undefined) return script.source;
  const writerLines = [
    ...writers.map((parameters) => [{ kind: "writer", parameters }]),
    ...databases.map((parameters) => [{ kind: "database", parameters }]),
  ];
  const lines = [[{ kind: "cluster", parameters: topology }], ...writerLines, ...rounds].map((steps) =>
    steps.map(formatStep).join(" & "),
  );
  return `${lines.join("\n")}\n`;
}

/** @throws Error with the line and the valid values */
export function parseScenarioFile(text: string): Scenario {
  const lines = text.split(/\r\n?|\n/);
  const scriptLine = lines.findIndex((line) => line.trim() === "script") + 1;
  if (scriptLine === 0) return parseRounds(lines);
  const scenario = parseRounds(lines.slice(0, scriptLine - 1));
  const { standby, failover, backups } = scenario.topology;
  const hasLines = [scenario.rounds, scenario.writers, scenario.databases].some(({ length }) => length > 0);
  if (hasLines || standby || failover || backups === "disk") {
    const parts = "rounds, writers, standby, failover and backups=disk";
    throw new Error(`line ${scriptLine}: a script forms its own cluster; remove ${parts}`);
  }
  return {
    ...scenario,
    script: { source: text, statements: parseStatements(lines.slice(scriptLine), scriptLine + 1) },
  };
}

function parseRounds(lines: readonly string[]): Scenario {
  let topology: Topology | undefined;
  const writers: WriterSpec[] = [];
  const databases: DatabaseSpec[] = [];
  const rounds: Step[][] = [];
  for (const [index, commented] of lines.entries()) {
    const line = commented.replace(/#.*/, "").trim();
    if (line === "") continue;
    const [first, ...words] = line.split(/\s+/);
    try {
      if (topology === undefined) topology = parseTopology(line);
      else if (first === "writer") writers.push(parseChosen(words, writerChoices));
      else if (first === "database") databases.push(parseChosen(words, databaseChoices));
      else rounds.push(parseRound(line));
    } catch (error) {
      throw new Error(`line ${index + 1}: ${messageOf(error)}`, { cause: error });
    }
  }
  return { topology: topology ?? parseTopology(""), writers, databases, rounds };
}

function parseTopology(line: string): Topology {
  const [first, ...words] = line.split(/\s+/);
  if (first !== "cluster") throw new Error('the topology is missing; begin with a line "cluster"');
  return parseChosen(words, topologyChoices);
}

function parseRound(line: string): Step[] {
  const steps: Step[] = [];
  for (const part of line.split("&")) {
    const [kind = "", ...words] = part.trim().split(/\s+/);
    const rival = steps.find((other) => conflict(kind, other.kind));
    if (rival !== undefined) throw new Error(`${kind} cannot overlap ${rival.kind}; give it a line of its own`);
    steps.push({ kind, parameters: parseChosen(words, kindOf(kind).choices) });
  }
  return steps;
}
