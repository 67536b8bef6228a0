// Which requests only resemble OTP's when they go to an application's own server.
// ../router/own-servers.test.ts says which servers count as such.
import { expect, it } from "vitest";
import { isDangerous } from "../../src/policy/dangerous-requests.ts";
import { written } from "./written-terms.ts";

const call = (request) => `{'$gen_call', {pid, ref}, ${request}}`;
const verdicts = (text) => ({
  own: isDangerous(written(text), false, true),
  ownWithUntrustedEnd: isDangerous(written(text), true, true),
  other: isDangerous(written(text), false, false),
});

it.each([
  "{pid, {sbcast, a, b}}",
  call("{apply_once, a}"),
  call("{start_application, a, b}"),
  call("{check_install_release, a, b}"),
  call("{set_cookie, a, b}"),
  call("{send, user, hello}"),
])("%s reaches only an application's own server, between trusted clusters", (text) => {
  expect(verdicts(text)).toEqual({ own: false, ownWithUntrustedEnd: true, other: true });
});

it.each([call("{send, rex, {a, b}}"), call("{add_handler, a, b, c}")])("%s reaches none", (text) => {
  expect(verdicts(text)).toEqual({ own: true, ownWithUntrustedEnd: true, other: true });
});
