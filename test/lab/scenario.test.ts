import { integrationCase, testCases } from "./cases.ts";

testCases([integrationCase]);
