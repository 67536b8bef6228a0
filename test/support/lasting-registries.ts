// If V8 collects a FinalizationRegistry that still has callbacks to run, it never runs those of any other
// registry again, and the atom table then keeps the names of collected atoms. Test files share their process,
// and jsdom, `vi.resetModules` and our own setup all discard registries. So this keeps every registry alive.
const KEPT = Symbol.for("isthmus.test.registries");

// Setup files run again for each test file.
if (!(KEPT in FinalizationRegistry)) {
  const kept: object[] = [];
  Object.assign(FinalizationRegistry, { [KEPT]: kept });
  globalThis.FinalizationRegistry = new Proxy(FinalizationRegistry, {
    construct(target, args, newTarget) {
      const registry = Reflect.construct(target, args, newTarget);
      kept.push(registry);
      return registry;
    },
  });
}
