export { Simulation } from "./time/simulation.ts";
export { Task } from "./time/task.ts";
