import { expect, it } from "vitest";
import { FakeClock } from "../../../../test/support/fake-clock.ts";
import { WrongCookies } from "../../src/node/wrong-cookies.ts";

it("remembers a peer until it connects, also if a client's number has changed", () => {
  const refused = new WrongCookies(new FakeClock());
  for (const peer of ["shop1@h", "shop1@h", "remsh-js-web-17@h"]) refused.refused(peer, "10.0.0.1");
  refused.connected("shop2@h");
  refused.connected("remsh-js-web-42@h");
  expect(refused.list()).toEqual([{ peer: "shop1@h", address: "10.0.0.1", count: 2 }]);

  refused.connected("shop1@h");
  expect(refused.list()).toEqual([]);
});

it("keeps few and short names, and forgets a peer that has given up", () => {
  const clock = new FakeClock();
  const refused = new WrongCookies(clock);
  for (let i = 0; i < 1000; i++) refused.refused(`${i}${"x".repeat(10_000)}@h`, "10.0.0.1");
  expect(JSON.stringify(refused.list()).length).toBeLessThan(7000);

  clock.advance(15 * 60_000);
  expect(refused.list()).toEqual([]);
});

it("keeps a peer while another address makes up names", () => {
  const refused = new WrongCookies(new FakeClock());
  refused.refused("shop@10.0.0.1", "10.0.0.1");
  for (let i = 0; i < 100; i++) refused.refused(`made_up${i}@h`, "10.0.0.9");
  expect(refused.list().at(-1)).toMatchObject({ peer: "shop@10.0.0.1" });
});
