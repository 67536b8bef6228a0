// Relays TCP from one port to another on this host. A round trip takes 10 ms, and 150 ms after SIGUSR2.
import { connect, createServer } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";

const [port, target] = process.argv.slice(2).map(Number);
let delayMs = 5;
process.on("SIGUSR2", () => {
  delayMs = 75;
});

function relay(from, to) {
  let last;
  from.on("error", () => undefined).on("close", () => to.destroy());
  from.on("data", (data) => {
    last = Promise.all([last, sleep(delayMs)]).then(() => to.write(data));
  });
}

createServer({ noDelay: true }, (near) => {
  const far = connect({ host: "127.0.0.1", port: target, noDelay: true });
  relay(near, far);
  relay(far, near);
}).listen(port, "0.0.0.0", () => process.stdout.write("started\n"));
