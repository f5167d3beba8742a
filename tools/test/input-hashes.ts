// Prints nx's hash of each suite's inputs, as JSON by suite name. It is a program because nx reads the workspace once
// per process. `nx run-many` would schedule whole suites, and knows neither their lanes nor their durations.
import { readNxJson } from "nx/src/config/nx-json";
import { createTaskHasher } from "nx/src/hasher/create-task-hasher";
import { createProjectGraphAsync } from "nx/src/project-graph/project-graph";
import { createTaskGraph } from "nx/src/tasks-runner/create-task-graph";
import { assertDefined } from "@triarch/base";
import { filesOf, suites, targetOf } from "./suites.ts";

const graph = await createProjectGraphAsync();
const projects = new Map(Object.values(graph.nodes).map(({ name, data }) => [data.root, name]));
const runnable = suites.filter((suite) => (suite.command ?? filesOf(suite)).length > 0);
const taskGraph = createTaskGraph(
  graph,
  {},
  [...projects.values()],
  [...new Set(runnable.map(targetOf))],
  undefined,
  {},
);
const tasks = runnable.map((suite) =>
  assertDefined(
    taskGraph.tasks[`${projects.get(suite.folder ?? ".")}:${targetOf(suite)}`],
    `the target of ${suite.name}`,
  ),
);
const environments = Object.fromEntries(tasks.map(({ id }) => [id, process.env]));
const hashes = await createTaskHasher(graph, readNxJson()).hashTasks(tasks, taskGraph, environments);
console.log(JSON.stringify(Object.fromEntries(runnable.map(({ name }, i) => [name, hashes[i]?.value]))));
