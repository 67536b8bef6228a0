// The section of the release notes that says how to install this version.

import type { Repository } from "./repository.mjs";

/** @param isOnNpm whether this release goes to npm. Otherwise our names there may be a stranger's. */
export function installNotes({ url, version, image, chart }: Repository, isOnNpm: boolean): string {
  const files = `${url}/releases/download/v${version}`;
  return `### Install

Download the standalone binary. On Arm, its name ends in \`linux-arm64\` or \`macos-arm64\`. On Debian and Ubuntu, it needs the package \`libatomic1\`.

\`\`\`sh
curl -fLO ${files}/isthmus-linux-amd64
sudo install isthmus-linux-amd64 /usr/local/bin/isthmus
\`\`\`

Add the Mix package to \`mix.exs\`, or to \`rebar.config\`:

\`\`\`elixir
{:isthmus_beam, git: "${url}.git", tag: "v${version}", sparse: "beam"}
\`\`\`

\`\`\`erlang
{deps, [{isthmus_beam, {git, "${url}.git", {tag, "v${version}"}}}]}.
\`\`\`

${isOnNpm ? fromNpm(version) : fromFile(files)}

Pull the image, or install the chart:

\`\`\`sh
docker pull ${image}:${version}
helm install isthmus ${chart} --version ${version} --set-file config=isthmus.yaml
\`\`\`
`;
}

function fromNpm(version: string): string {
  return `Install the Node.js client from npm. The package \`isthmus\` has the CLI and all libraries.

\`\`\`sh
npm install @isthmus/client@${version}
\`\`\``;
}

/**
 * The file is downloaded first, because npm 12 refuses a tarball's address.
 * @param files the address of the release's files
 */
function fromFile(files: string): string {
  return `In your project's folder, download the Node.js client, and install that file with npm, pnpm or Yarn. Each library has such a
file, and \`isthmus.tgz\` has the CLI and all libraries. **This release is not on npm or Hex, so do not install our names from there.**

\`\`\`sh
mkdir -p vendor && curl -fLo vendor/isthmus-client.tgz ${files}/isthmus-client.tgz
npm install ./vendor/isthmus-client.tgz
\`\`\``;
}
