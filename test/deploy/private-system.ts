import { join, relative } from "node:path";
import { command } from "../support/bridge-command.ts";
import { root } from "../support/pages.ts";

/** The clone and Node.js are mounted here, because the unit's user cannot enter a private home directory. */
const INSTALLED = "/usr/local/lib/isthmus-test";

/**
 * Commands for a new mount namespace. After them, `isthmus` is installed, and /etc, /usr/local and /var/lib
 * forget what is written to them.
 * @param folder an empty folder, over which the changes are mounted
 */
export function privateSystem(folder: string): string {
  const prefix = join(process.execPath, "../..");
  const node = join(INSTALLED, "node", relative(prefix, process.execPath));
  const program = join(INSTALLED, "clone", relative(root, command));

  return `mount -t tmpfs none ${folder}
for path in /etc /usr/local /var/lib; do
  mkdir -p ${folder}$path/new ${folder}$path/work
  mount -t overlay overlay -o lowerdir=$path,upperdir=${folder}$path/new,workdir=${folder}$path/work $path
done
mkdir -p ${INSTALLED}/clone ${INSTALLED}/node
mount --rbind ${root} ${INSTALLED}/clone
mount --bind ${prefix} ${INSTALLED}/node
printf '#!/bin/sh\\nexec ${node} ${program} "$@"\\n' | install /dev/stdin /usr/local/bin/isthmus`;
}
