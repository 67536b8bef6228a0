// Runs before each script of package.json. An older Node.js cannot load the scripts' TypeScript files, and
// its own error would not say why.
if (Number.parseInt(process.versions.node, 10) < 26) {
  console.error(`Isthmus needs Node.js 26 or newer; this is ${process.versions.node}.`);
  process.exitCode = 1;
}
