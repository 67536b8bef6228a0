packages:
  - packages/*
  - scripts/reference
# tests and examples import them; dependencies of the root would be those of the package that a git URL gives
publicHoistPattern: ["@isthmus/*"]
autoInstallPeers: false
engineStrict: true
# Both come with compiled files.
allowBuilds: { bufferutil: false, esbuild: false }
