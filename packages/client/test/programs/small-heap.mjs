// A program with a small heap. It prints the outcomes of calls whose answers may be too large for that.
import { connect } from "@isthmus/client";

const shop = await connect("shop1@127.0.0.1", { cookie: "biscuit" });
await shop.serve("Sizes", { size: ({ args: [value] }) => value.length });

for (const source of process.argv.slice(2)) {
  const answer = shop.call("Code", "eval_string", [source], { timeoutMs: 100_000 });
  const outcome = await answer.then(
    ([value]) => value.length ?? value,
    ({ code }) => code,
  );
  process.stdout.write(`=> ${outcome}\n`);
}
await shop.close();
