// What comes before the first signal, or cannot be read as one: only the connection that it comes over is
// closed.
import { once } from "node:events";
import { connect } from "node:net";
import { expect, it } from "vitest";
import { atom, int, tuple, u16, u32, u64, WITH_HEADER } from "../support/raw-peer.ts";
import { eachArena, ORDERS, until } from "./arena.ts";

const hello = (name: string): Buffer => {
  const message = Buffer.concat([
    Buffer.from("N"),
    u64(WITH_HEADER),
    u32(66),
    u16(name.length),
    Buffer.from(name),
  ]);
  return Buffer.concat([u16(message.length), message]);
};

eachArena({ "a connection": { otp: 25 } }, (arena) => {
  const port = () => arena().bridge.status().clusters[0]!.port!;

  it.each<[string, readonly Buffer[]]>([
    ["of the other framing", [Buffer.from([131, 68, 0]), tuple(int(6)), atom("x")]],
    ["of one byte", [Buffer.from([112])]],
    ["that is cut in its control message", [Buffer.from([112, 131, 104, 4, 97, 6])]],
    ["of zeros", [Buffer.alloc(1000)]],
    ["without a control message", [Buffer.from([112, 131]), atom("hello")]],
    ["with an unknown operation", [Buffer.from([112, 131]), tuple(int(255), int(1), int(2))]],
    ["that starts a fragment", [Buffer.from([131, 69]), u64(1n), u64(2n ** 64n - 1n), Buffer.from([0])]],
  ])("is closed after a frame %s", async (_what, parts) => {
    const peer = await arena().raw();
    peer.frame(...parts);
    await peer.closed;
  });

  it("that announces 4 GB and sends nothing of it costs nothing", async () => {
    const before = process.memoryUsage().rss;
    const peers = await Promise.all(Array.from({ length: 20 }, () => arena().raw()));
    for (const peer of peers) peer.socket.write(Buffer.concat([u32(2 ** 32 - 1), Buffer.from([112, 131])]));
    await arena().unharmed();
    expect(process.memoryUsage().rss - before).toBeLessThan(500e6);
    for (const peer of peers) await peer.end();
  });

  it("that does not finish a long frame gives way to others, and is not disconnected", {
    tags: ["long"],
  }, async () => {
    const refused = arena().refused();
    const peers = await Promise.all(Array.from({ length: 8 }, () => arena().raw()));
    const part = Buffer.alloc(100 << 20);
    for (const peer of peers) {
      const control = tuple(int(6), peer.pid(1), atom(""), atom("sink"));
      const head = Buffer.concat([Buffer.from([112, 131]), control, Buffer.from([131, 109]), u32(110 << 20)]);
      peer.socket.write(Buffer.concat([u32(head.length + (110 << 20)), head]));
      peer.socket.write(part);
    }
    await until(() => peers.every(({ socket }) => socket.writableLength === 0), "all is sent");
    // there is room for 256 MiB
    await until(() => arena().refused() >= refused + 6, "most messages are refused");
    const long = `{echo, binary:copy(<<1>>, 100 bsl 20)}`;
    expect(await arena().attacker.eval(`byte_size(gen_server:call(${ORDERS}, ${long}, 60000)) bsr 20`)).toBe(
      "100",
    );
    expect(peers.every((peer) => peer.open)).toBe(true);
    for (const peer of peers) await peer.end();
  });

  it.each([
    ["a web browser", Buffer.from("GET / HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n")],
    ["a TLS client", Buffer.from("160301020001000001fc0303", "hex")],
    ["an empty message", Buffer.from([0, 0])],
    ["a greeting twice", Buffer.concat([hello("a@b"), hello("a@b")])],
    ["a name with line breaks", hello("a\r\n@b")],
    ["the bridge's own name", hello("bridge@127.0.0.1")],
  ])("is closed after %s", async (_what, bytes) => {
    const socket = connect(port(), "127.0.0.1").on("error", () => undefined);
    const closed = once(socket, "close");
    socket.resume();
    socket.write(bytes);
    await closed;
  });

  it("with a wrong cookie is refused, and the log has no cookie", async () => {
    for (const cookie of ["", "cookie_of_b", "cookie_of_A"])
      await expect(arena().raw({ cookie })).rejects.toThrow();
    await expect(arena().raw({ cookie: "wrong", name: "a1@127.0.0.1" })).rejects.toThrow();
    expect(JSON.stringify(arena().warnings)).not.toContain("cookie_of");
  });

  it("that says nothing stays without effect on others", async () => {
    const sockets = Array.from({ length: 50 }, () =>
      connect(port(), "127.0.0.1").on("error", () => undefined),
    );
    await Promise.all(sockets.map((socket) => once(socket, "connect")));
    await (await arena().raw()).end();
    await arena().unharmed();
    for (const socket of sockets) socket.destroy();
  });
});
