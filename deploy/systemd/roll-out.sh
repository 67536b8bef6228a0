#!/bin/sh
# Installs a pool's file, and restarts this machine's bridges one at a time. It stops at the first bridge that
# does not become ready, and prints that bridge's status.
set -eu

if [ $# -lt 2 ]; then
  echo "Usage: roll-out.sh FILE ADMIN_PORT..." >&2
  exit 2
fi

install -m 644 "$1" /etc/isthmus/pool.yaml
shift

# A bridge that is not ready goes first, so that the ready ones carry the calls meanwhile.
ports=
for port in "$@"; do
  if curl --fail --silent --max-time 5 "http://127.0.0.1:$port/readyz" > /dev/null; then
    ports="$ports $port"
  else
    ports="$port $ports"
  fi
done

for port in $ports; do
  if systemctl restart "isthmus@$port" &&
    curl --fail --silent --retry 30 --retry-delay 1 --retry-connrefused "http://127.0.0.1:$port/readyz"; then
    # This gives discovery time to find every node, and the other bridges time to notice this one.
    sleep 5
    continue
  fi
  isthmus status --url "http://127.0.0.1:$port" || true
  exit 1
done
