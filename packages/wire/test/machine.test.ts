import { syncBuiltinESMExports } from "node:module";
import os from "node:os";
import { expect, it, onTestFinished, vi } from "vitest";
import { trustedFiles } from "../src/authorities.ts";
import { homeFolder, interfaceAddresses } from "../src/machine.ts";

it("works without a home folder and without netlink", () => {
  const spies = (["homedir", "networkInterfaces"] as const).map((name) =>
    vi.spyOn(os, name).mockImplementation(() => {
      throw new Error("A system error occurred");
    }),
  );
  syncBuiltinESMExports();
  onTestFinished(() => {
    for (const spy of spies) spy.mockRestore();
    syncBuiltinESMExports();
  });
  expect([homeFolder(), homeFolder({ HOME: "/home/x" })]).toEqual(["/nonexistent", "/home/x"]);
  expect(interfaceAddresses()).toEqual([]);
});

it("trusts only the hashed names in the system's folder, and every file in another", () => {
  const names = ["company.pem", "company.pem.disabled", "5ed36f99.0", "5ed36f99.0.old", "5ed36f99.r0"];
  expect(trustedFiles("/etc/ssl/certs/", names)).toEqual(["/etc/ssl/certs/5ed36f99.0"]);
  expect(trustedFiles("/run/authorities", names)).toHaveLength(names.length);
});
