// Runs in a pod's network namespace. It connects to a loopback port, passes the socket to its parent and exits.
import { connect } from "node:net";

// The socket is paused, because what this process read would be lost.
const socket = connect({ host: "localhost", port: Number(process.argv[2]), autoSelectFamily: true }).pause();
socket.once("connect", () => process.send?.("connected", socket));
socket.on("error", (error: NodeJS.ErrnoException) => {
  process.stderr.write(`${error.code ?? ""} ${error.message}\n`);
  process.exit(1);
});
