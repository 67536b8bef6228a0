// The main script of the standalone binary. The CLI and each large library are assets, which are compiled only
// when they are needed.
//
// Node.js could keep a code cache for the main script by itself, but it prints a warning whenever V8 rejects
// that cache, as V8 does for many of the flags in NODE_OPTIONS. Here, a rejected cache only costs time.
const { Module } = require("node:module");
const { getAssetKeys, getRawAsset } = require("node:sea");
const { Script } = require("node:vm");

/**
 * Runs a bundle of `bundle-command.ts`.
 * @param {string} name
 * @returns {unknown} its exports
 */
function runAsset(name) {
  const source = Buffer.from(getRawAsset(name)).toString("latin1");
  const cacheName = `${name}.cache`;
  const cachedData = getAssetKeys().includes(cacheName) ? Buffer.from(getRawAsset(cacheName)) : undefined;
  const run = new Script(source, { filename: name, cachedData }).runInThisContext();

  const module = { exports: {} };
  run(module, module.exports, require, runAsset, importFromDisk);
  return module.exports;
}

/**
 * In this script, `import()` finds only built-in modules. In an ordinary module, it finds files too. The
 * loader that `vm` offers for this would print a warning.
 * @param {string} url
 * @returns {Promise<unknown>}
 */
function importFromDisk(url) {
  const ordinary = new Module(process.execPath);
  ordinary._compile("module.exports = (url) => import(url);", process.execPath);
  return ordinary.exports(url);
}

runAsset("isthmus");
