// Prints what each of the most expensive requests costs an API server. Linux only.
//   node test/hostile/work/main.ts [PATTERN]
// Exit code 1: a case got another status than expected, or held the main thread for longer than the target.
import { catalogue, stallMsMax } from "./catalogue.ts";
import { startMeasuredServer } from "./measure.ts";

const pattern = new RegExp(process.argv[2] ?? "");

function print(name: string, columns: readonly (string | number)[], note = ""): void {
  const cells = columns.map((cell) => String(typeof cell === "number" ? Math.round(cell) : cell).padStart(10));
  process.stdout.write(`${name.padEnd(46)}${cells.join("")}  ${note}\n`);
}

let server = await startMeasuredServer();
print("case", ["status", "body kB", "reply kB", "stall ms", "CPU ms", "peak MB"]);
for (const work of catalogue.filter(({ name }) => pattern.test(name))) {
  try {
    const { statusCode, requestBytes, response, stallMs, cpuMs, peakBytes } = await server.measure(work);
    const notes = [
      ...(stallMs > stallMsMax ? ["OVER"] : []),
      ...(statusCode === work.statusCode ? [] : [`expected ${work.statusCode}: ${response.slice(0, 260)}`]),
    ];
    if (notes.length > 0) process.exitCode = 1;
    print(
      work.name,
      [statusCode, requestBytes / 1e3, response.length / 1e3, stallMs, cpuMs, peakBytes / 1e6],
      notes.join(" "),
    );
  } catch (error) {
    process.exitCode = 1;
    print(work.name, [], String(error));
    await server.close();
    server = await startMeasuredServer();
  }
}
await server.close();
