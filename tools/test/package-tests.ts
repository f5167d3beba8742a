// Runs the quick tests of the package in the current folder. Usage: node package-tests.ts [name part ...]
import { relative } from "node:path";
import { runSuite } from "./run-suite.ts";
import { suites, top } from "./suites.ts";

const suite = suites.find(({ folder }) => folder === relative(top, process.cwd()));
if (suite === undefined) throw new Error(`${process.cwd()} is not a package: change to a package's folder`);
await runSuite(suite, process.argv.slice(2));
