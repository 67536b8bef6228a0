packages:
  - packages/*
  - scripts/reference
# tests and examples import them; dependencies of the root would be those of the package that a git URL gives
publicHoistPattern: ["@isthmus/*"]
autoInstallPeers: false
onlyBuiltDependencies: []
