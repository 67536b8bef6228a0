// Save this in `assets`, and build with `npx vite build -c vite.ssr.config.mjs`, also in your `test` alias.
// In watch.mjs, keep the last line, and replace esbuild with Vite's
// `build({ configFile: "vite.ssr.config.mjs", build: { watch: {} } })`.
export default {
  // Vite would otherwise leave the imports out of a server bundle.
  ssr: { noExternal: true },
  build: {
    ssr: "js/ssr.jsx",
    outDir: "../priv/ssr",
    emptyOutDir: false,
    sourcemap: true,
    rollupOptions: { output: { format: "cjs", entryFileNames: "ssr.cjs" } },
  },
};
