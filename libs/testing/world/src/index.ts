export { Computer } from "./machine/computer.ts";
export type { SimulatedProcess } from "./machine/process.ts";
export type { Program } from "./machine/program.ts";
export { seedCrypto } from "./machine/seeded-crypto.ts";
export { Lan } from "./network/lan.ts";
export { Bucket, serveBucket } from "./services/bucket.ts";
export { Simulation } from "./time/simulation.ts";
export { addFreezer } from "./machine/freezer.ts";
export { installShell } from "./shell/install.ts";
