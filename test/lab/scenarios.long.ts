import { longCases, testCases } from "./cases.ts";

testCases(longCases);
